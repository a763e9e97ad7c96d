// The pages of the manual that the program holds.

import { textAt } from "../lib/api.js";
import { useLoad } from "../lib/load.js";
import { link } from "../lib/route.js";
import { html, useLayoutEffect } from "../lib/view.js";
import { Code, Head, shown } from "../parts/basics.js";
import { lexer } from "../vendor/marked.js";

const PAGES = new Map(Object.entries({ console: "The console", collections: "Collections", filters: "Filters", words: "Full-text search", backups: "Snapshots" }));

/** @param {Page} props */
export function Manual({ query }) {
  const page = query.page && PAGES.has(query.page) ? query.page : "console";
  const loaded = useLoad((signal) => textAt(`/console/manual/${page}.md`, signal), [page]);
  useLayoutEffect(() => (document.getElementById(`part-${query.part}`) ?? document.body).scrollIntoView(), [loaded.data, query.part]);
  return html`<${Head} title="Manual" about="Its other pages are in the folder docs of Vicinal's source." />
    <nav class="tabs" aria-label="Manual">
      ${[...PAGES].map(([name, title]) => html`<a href=${link("manual", { page: name })} aria-current=${name === page ? "page" : undefined}>${title}</a>`)}
    </nav>
    ${shown(loaded, (text) => html`<article class="card manual">${views(lexer(text), page)}</article>`)}`;
}

/** @param {import("../vendor/marked.js").Token[]} tokens @param {string} page @returns {View[]} */
function views(tokens, page) {
  return /** @type {import("../vendor/marked.js").MarkedToken[]} */ (tokens).map((token) => {
    const inner = "tokens" in token && token.tokens ? views(token.tokens, page) : "text" in token && token.text;
    switch (token.type) {
      case "heading":
        return html`<${`h${token.depth + 1}`} id="part-${token.text.toLowerCase().replace(/[^\w -]/g, "").replaceAll(" ", "-")}">${inner}<//>`;
      case "list":
        return html`<${token.ordered ? "ol" : "ul"}>${token.items.map((item) => html`<li>${views(item.tokens, page)}</li>`)}<//>`;
      case "table":
        return html`<div class="scroll" tabindex="0"><table>
          <thead><tr>${token.header.map((cell) => html`<th>${views(cell.tokens, page)}</th>`)}</tr></thead>
          <tbody>${token.rows.map((row) => html`<tr>${row.map((cell) => html`<td>${views(cell.tokens, page)}</td>`)}</tr>`)}</tbody>
        </table></div>`;
      case "link": {
        const [file, part] = token.href.split("#");
        const name = file.replace(/\.md$/, "") || page;
        return PAGES.has(name) ? html`<a href=${link("manual", { page: name, part })}>${inner}</a>` : html`${inner} <small>(${file})</small>`;
      }
      case "code":
        return html`<${Code} label="Example" text=${token.text} />`;
      case "image":
      case "html":
        return null;
      default: {
        const tag = { paragraph: "p", codespan: "code", strong: "b", em: "em" }[String(token.type)];
        return tag ? html`<${tag}>${inner}<//>` : inner;
      }
    }
  });
}
