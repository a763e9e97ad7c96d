// The list of pages, the keys that lead to them, the theme and signing out.

import { keep, kept } from "../lib/kept.js";
import { link } from "../lib/route.js";
import { isOpen, signOut } from "../lib/session.js";
import { html, useEffect, useRef, useState } from "../lib/view.js";
import { Act, Switch, table } from "./basics.js";
import { ask } from "./dialog.js";

/** A page. One without an icon is not in the list. `help` is its place in the manual.
 * @typedef {{ title: string, view: unknown, key?: string, icon?: string, group?: string, help?: Query, isForAdmins?: boolean, isForManagers?: boolean }} Entry */

/** A page's name in the address. @param {Entry} entry */
export const pageOf = ({ title }) => title.toLowerCase().replaceAll(" ", "-");

/** @param {string} [chosen] a theme to keep */
function applyTheme(chosen) {
  if (chosen) keep("theme", chosen);
  const theme = kept("theme") || "Auto";
  document.documentElement.dataset.theme = theme;
  return theme;
}

applyTheme();

/** @param {{ caller: Wire.WhoAmIResponse, entries: Entry[], current?: Entry, collection?: string, skip: () => void }} props */
export function Navigation({ caller, entries, current, collection, skip }) {
  const [theme, setTheme] = useState(applyTheme);
  const [isUnfolded, setUnfolded] = useState(false);
  const last = useRef(collection);
  if (collection || current?.group === "Collection") last.current = collection;
  const linkTo = (/** @type {Entry} */ entry) => link(pageOf(entry), { c: entry.group === "Collection" ? last.current : undefined });
  useKeys(entries, linkTo);
  return html`<header class="side ${isUnfolded ? "unfolded" : ""}">
    <button type="button" class="skip" onClick=${skip}>Skip to the page</button>
    <a class="brand" href="#/overview"><img src="icon.svg" alt="" width="26" height="26" />Vicinal</a>
    <button type="button" class="menu" aria-expanded=${isUnfolded} onClick=${() => setUnfolded(!isUnfolded)}>Menu</button>
    <nav aria-label="Pages" onClick=${() => setUnfolded(false)}>
      ${entries.map((entry, at) => html`
        ${entry.group !== entries[at - 1]?.group && html`<small>${entry.group}</small>`}
        <a href=${linkTo(entry)} aria-current=${entry === current ? "page" : undefined}>
          <svg viewBox="0 0 20 20" aria-hidden="true"><path d=${entry.icon} /></svg>${entry.title}
        </a>`)}
    </nav>
    <div class="foot">
      <${Switch} label="Theme" options=${["Auto", "Light", "Dark"]} value=${theme}
        onValue=${(/** @type {string} */ chosen) => setTheme(applyTheme(chosen))} />
      <p class="muted">${isOpen(caller) ? "Open server, no sign-in" : caller.caller}</p>
      <div class="line">
        <a class="button small" href=${link("manual", current?.help)} target="_blank">Manual</a>
        <button type="button" class="small" onClick=${() => showKeys(entries)}>Shortcuts</button>
        ${!isOpen(caller) && html`<${Act} class="small" action=${signOut}>Sign out<//>`}
      </div>
    </div>
  </header>`;
}

/** @param {Entry[]} entries @param {(entry: Entry) => string} linkTo */
function useKeys(entries, linkTo) {
  useEffect(() => {
    let previous = "";
    /** @param {KeyboardEvent} event */
    const onKey = (event) => {
      const isTyping = event.target instanceof Element && event.target.closest("input, textarea, select, dialog");
      const entry = previous === "g" && entries.find(({ key }) => key === event.key);
      previous = isTyping ? "" : event.key;
      if (isTyping || event.ctrlKey || event.metaKey || event.altKey) return;
      if (entry) location.hash = linkTo(entry);
      else if (event.key === "?") showKeys(entries);
      else if (event.key === "/") /** @type {HTMLElement | null} */ (document.querySelector("[data-main]"))?.focus();
      else return;
      event.preventDefault();
    };
    addEventListener("keydown", onKey);
    return () => removeEventListener("keydown", onKey);
  }, [entries.length]);
}

/** @param {Entry[]} entries */
function showKeys(entries) {
  const keys = [
    ...entries.map(({ key, title }) => [`g ${key}`, title]),
    ["/", "The page's main field"],
    ["↑ ↓", "Rows, completions, and points of the map"],
    ["Esc", "Close a panel or a question"],
    ["?", "This list"],
  ];
  const rows = keys.map(([pressed, effect]) => [pressed.split(" ").map((key) => html`<kbd>${key}</kbd>`), effect]);
  ask({ title: "Shortcuts", body: table("Shortcuts", ["Keys", "Lead to"], rows) });
}
