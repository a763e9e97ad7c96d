// Sends any request of the HTTP API, with help from the server's own description.

import { parsed } from "../files/cells.js";
import { answerTo, request, SERVER, textsOf } from "../lib/api.js";
import { listCollections } from "../lib/catalogue.js";
import { count, micros } from "../lib/format.js";
import { indent } from "../lib/json.js";
import { useAction, useLoad } from "../lib/load.js";
import { keysAt, operationsOf, spotIn } from "../lib/openapi.js";
import { nameOf, placeOf } from "../lib/route.js";
import { isOpen } from "../lib/session.js";
import { html, useEffect, useRef, useState } from "../lib/view.js";
import { badge, Card, Choice, Code, Field, Fold, Head, Problem, shown, warnings } from "../parts/basics.js";
import { ask } from "../parts/dialog.js";
import { prose } from "../parts/findings.js";
import { shellWord } from "./request-code.js";

/** @typedef {import("../lib/openapi.js").Api} Api */

/** An export has no bound, so the page stops reading an answer here. */
const ANSWER_LETTERS_MAX = 500_000;

/** @param {Page} props */
export function Requests({ caller }) {
  const loaded = useLoad((signal) => Promise.all([request("GET", "/openapi.json", undefined, { signal }), listCollections(caller, "default", signal)]), []);
  return html`<${Head} title="Requests" about="Send any request of the HTTP API, with your own rights." />
    ${shown(loaded, ([api, places]) => html`<${Editor} caller=${caller} api=${api} names=${places.map(nameOf)} />`)}`;
}

/** A request to begin with. @param {Api} api @param {string} name @param {string} collection */
function draftOf(api, name, collection) {
  const all = operationsOf(api);
  const operation = all.find((of) => of.name === name) ?? all[0];
  const place = placeOf(collection || "NAME");
  const database = place.database === "default" ? undefined : place.database;
  const isShort = operation.path.startsWith("/v1/collections");
  const isNamed = !isShort && keysAt(api, operation.body, []).some((key) => key.name === "collection");
  const example = isNamed ? { database, collection: place.name } : ({ scroll: { limit: 3 }, search: { k: 3, columns: ["*"] } }[name] ?? {});
  const path = operation.path.replace("{collection}", place.name) + (isShort && database ? `?database=${database}` : "");
  return { operation, collection, path, body: JSON.stringify(example, null, 2), caret: 0 };
}

/** @param {{ caller: Wire.WhoAmIResponse, api: Api, names: string[] }} props */
function Editor({ caller, api, names }) {
  const [draft, setDraft] = useState(() => draftOf(api, names.length ? "scroll" : "", names[0] ?? ""));
  const { operation, collection, path, body, caret } = draft;
  const { method } = operation;
  const area = useRef(/** @type {HTMLTextAreaElement | null} */ (null));
  const { send, stop, view } = useAnswer();
  const spot = spotIn(body.slice(0, caret));
  const keys = keysAt(api, operation.body, spot.path).filter(({ name }) => name.startsWith(spot.begun.replace('"', "")));
  const follow = () => setDraft({ ...draft, body: area.current?.value ?? "", caret: area.current?.selectionStart ?? 0 });
  /** @param {(typeof keys)[number]} key */
  const take = (key) => {
    if (area.current) insertKey(area.current, key, { ...spot, caret });
    follow();
  };
  /** @param {Event} event */
  const submit = (event) => {
    event.preventDefault();
    const run = () => void send(method, path.trim(), method === "GET" ? undefined : body);
    if (method !== "DELETE" && !/\/(drop|delete|erase|remove|revoke)\w*(\?|$)|drop_?columns/i.test(`${path.trim()}?${body}`)) return run();
    ask({ title: "This request may remove something", body: html`<p><code>${method} ${path}</code></p>`, verb: "Send", isDangerous: true, run });
  };
  /** @param {KeyboardEvent} event */
  const onKeyDown = (event) => {
    if (event.key === "Enter" && (event.ctrlKey || event.metaKey)) submit(event);
    if (event.key !== "Tab" || event.shiftKey || !spot.begun || keys.length === 0) return;
    event.preventDefault();
    take(keys[0]);
  };
  const options = operationsOf(api).map((of) => [of.name, of.name.includes(".") ? of.name : `${of.name}: ${of.method} ${of.path.replace("{collection}", "…")}`]);
  const curl = [`curl -X ${method} ${shellWord(SERVER + path)}`, !isOpen(caller) && '-H "authorization: Bearer $VICINAL_KEY"', operation.body && `--json ${shellWord(body)}`];
  return html`<div class="columns requests">
    <div class="stack">
      <form class="card" onSubmit=${submit}>
        <div class="line fields">
          <${Choice} label="Request" options=${options} value=${operation.name} onValue=${(/** @type {string} */ name) => setDraft(draftOf(api, name, collection))} />
          ${names.length > 0 && html`<${Choice} label="Collection" options=${names} value=${collection} onValue=${(/** @type {string} */ name) => setDraft(draftOf(api, operation.name, name))} />`}
        </div>
        <p class="muted">${prose(operation.description)}</p>
        <${Field} label="Path" class="mono" required value=${path} onValue=${(/** @type {string} */ path) => setDraft({ ...draft, path })} />
        ${operation.body && html`<textarea ref=${area} class="mono" aria-label="Body" data-main rows="8" spellcheck=${false} value=${body}
          onInput=${follow} onClick=${follow} onKeyUp=${follow} onKeyDown=${onKeyDown} />`}
        <div class="line"><button class="primary">Send</button>${stop}${operation.body && html`<small>Tab completes a key, and Ctrl+Enter sends.</small>`}</div>
        <${Fold} summary="As curl" show=${() => html`<${Code} label="The request" text=${curl.filter(Boolean).join(" \\\n  ")} />`} />
      </form>
      ${operation.body && html`<${Card} title="Keys of ${spot.path.join(".") || "the body"}">
        ${keys.length === 0 && html`<p class="muted">The API names no key that fits here.</p>`}
        <ul class="keys">${keys.map((key) => html`<li key=${key.name}>
          <button type="button" class="small" onClick=${() => take(key)}>${key.name}</button> <small>${(key.choices.length ? key.choices : key.types).join(", ")}</small>
          <p>${prose(key.about)}</p>
        </li>`)}</ul>
      <//>`}
    </div>
    ${view}
  </div>`;
}

/** Completes the key that is begun, or adds it to the caret's object, and selects its value.
 * @param {HTMLTextAreaElement} area @param {{ name: string, types: string[] }} key @param {ReturnType<typeof spotIn> & { caret: number }} spot */
function insertKey(area, { name, types }, { path, objectAt, begun, caret }) {
  if (!area.value.includes("{")) area.value = "{}";
  const value = { array: "[]", object: "{}", boolean: "true", integer: "0", number: "0" }[types[0]] ?? '""';
  const from = begun ? caret - begun.length : (objectAt ?? area.value.indexOf("{")) + 1;
  const to = begun ? caret + Number(begun[0] === '"' && area.value[caret] === '"') : from;
  const member = `${begun ? "" : `\n${"  ".repeat(path.length + 1)}`}"${name}": ${value}`;
  area.setRangeText(member + (/^\s*"/.test(area.value.slice(to)) ? "," : ""), from, to);
  const [end, inset] = [from + member.length, Number(value.length === 2)];
  area.focus();
  area.setSelectionRange(end - value.length + inset, end - inset);
}

function useAnswer() {
  const [answer, setAnswer] = useState(/** @type {{ status: number, text: string, ms: number } | undefined} */ (undefined));
  const action = useAction();
  const ending = useRef(new AbortController());
  const end = () => ending.current.abort(new Error("Stopped. A write may still happen."));
  useEffect(() => end, []);
  /** @param {string} method @param {string} path @param {string} [body] */
  const send = (method, path, body) => action.run(async () => {
    setAnswer(undefined);
    // Anything else could change the host.
    if (!path.startsWith("/")) throw new Error("A path begins with /.");
    const [{ signal }, since] = [(ending.current = new AbortController()), performance.now()];
    const response = await answerTo(method, path, body, { signal });
    let text = "";
    const show = () => setAnswer({ status: response.status, text, ms: performance.now() - since });
    show();
    for await (const piece of textsOf(response, signal)) {
      text += piece;
      show();
      if (text.length > ANSWER_LETTERS_MAX) return end();
    }
  });
  const aside = answer && html`${badge(answer.status, answer.status < 300 ? "good" : "bad")}<small>${micros(answer.ms * 1000)}</small>`;
  const text = answer?.text.slice(0, ANSWER_LETTERS_MAX) ?? "";
  const view = html`<${Card} title="Answer" aside=${aside}>
    <${Problem} error=${action.error} />
    ${answer && answer.text !== text && warnings([`These are the first ${count(ANSWER_LETTERS_MAX)} characters. Use curl for all of it.`])}
    ${answer ? html`<${Code} label="The answer" text=${parsed(text) === undefined ? text : indent(text)} />` : html`<p class="muted">${action.isBusy ? "Waiting…" : "None yet."}</p>`}
  <//>`;
  return { send, view, stop: action.isBusy && html`<button type="button" onClick=${end}>Stop</button>` };
}
