// The small parts that all pages are made of.

import { ApiError } from "../lib/api.js";
import { capital, count } from "../lib/format.js";
import { useAction } from "../lib/load.js";
import { html, useEffect, useId, useState } from "../lib/view.js";

/** @typedef {string | [value: string, label: string]} Option */

/** @param {{ title: string, about?: View, children?: View }} props */
export function Head({ title, about, children }) {
  return html`<header class="head">
    <div><h1 tabindex="-1">${title}</h1>${about && html`<p class="muted">${about}</p>`}</div>
    <div class="line">${children}</div>
  </header>`;
}

/** @param {{ title: string, aside?: View, children?: View }} props */
export function Card({ title, aside, children }) {
  return html`<section class="card">
    <header><h2>${title}</h2>${aside && html`<div class="line">${aside}</div>`}</header>
    ${children}
  </section>`;
}

/** Errors that the same request would get again. */
const LASTING = ["invalid_argument", "permission_denied", "not_found", "already_exists", "unimplemented", "out_of_range"];

/** @param {{ error?: Error, retry?: () => void }} props */
export function Problem({ error, retry }) {
  if (!error) return null;
  // The console's own checks throw plain errors.
  const mayPass = error instanceof ApiError ? !LASTING.includes(error.code) && error.status !== 413 : error.name !== "Error";
  const message = error.message.replace(/; `vicinal whoami`[^;]*/, "");
  return html`<div class="notice bad" role="alert">
    <p>${error instanceof ApiError && html`<b>${capital(error.code.replaceAll("_", " "))}: </b>`}${message}</p>
    ${message !== error.message && html`<a class="button" href="#/access">See your rights</a>`}
    ${retry && mayPass && html`<button type="button" onClick=${retry}>Try again</button>`}
  </div>`;
}

/** Shows the error of a load, and its answer or that it is awaited.
 * @template T @param {Loaded<T>} loaded @param {(data: T) => View} show */
export function shown({ data, error, reload }, show) {
  const waiting = !error && html`<p class="waiting muted" role="status">Loading…</p>`;
  return html`<${Problem} error=${error} retry=${reload} />${data === undefined ? waiting : show(data)}`;
}

/** @param {string[]} lines */
export const warnings = (lines) => lines.map((line) => html`<div class="notice warn"><p>${line}</p></div>`);

/** @param {Wire.SilentNode[]} silent */
export const silentNodes = (silent) => warnings(silent.map((node) => `Node ${node.nodeId} is left out: ${node.reason}`));

/** @param {{ title: string, children?: View }} props */
export function Empty({ title, children }) {
  return html`<div class="empty"><strong>${title}</strong>${children}</div>`;
}

/** @param {View} text @param {string} [tone] good, warn, bad or accent */
export const badge = (text, tone = "") => html`<span class="badge ${tone}">${text}</span>`;

/** A bar beside a figure that says the same. @param {number} share @param {string} [tone] */
export function bar(share, tone = "") {
  const width = `${Math.max(0, Math.min(1, share || 0)) * 100}%`;
  return html`<span class="bar ${tone}" aria-hidden="true"><span style=${{ width }}></span></span>`;
}

/** Names with their values; those without one are left out. @param {[string, View][]} pairs */
export function facts(pairs) {
  const present = pairs.filter(([, value]) => value || value === 0);
  return html`<dl class="facts">${present.map(([name, value]) => html`<div><dt>${name}</dt><dd>${value}</dd></div>`)}</dl>`;
}

/** A table that scrolls sideways. A head that begins with `#` is that of a column of figures.
 * @param {string} label @param {string[]} heads @param {View[][]} rows */
export function table(label, heads, rows) {
  const align = heads.map((head) => (head.startsWith("#") ? "figure" : undefined));
  return html`<div class="scroll" tabindex="0" role="group" aria-label=${label}><table>
    <thead><tr>${heads.map((head, at) => html`<th class=${align[at]}>${head.replace(/^#/, "")}</th>`)}</tr></thead>
    <tbody>${rows.map((row) => html`<tr>${row.map((cell, at) => html`<td class=${align[at]}>${cell}</td>`)}</tr>`)}</tbody>
  </table></div>`;
}

/** The first items of a long list, and a button for more. @template T @param {T[]} items @param {number} step
 * @returns {[T[], View]} */
export function useFirst(items, step) {
  const [limit, setLimit] = useState(step);
  const more = html`<p class="line muted">
    <button type="button" onClick=${() => setLimit(limit + step)}>Show more</button>
    ${count(limit)} of ${count(items.length)}
  </p>`;
  return [items.slice(0, limit), items.length > limit && more];
}

/** An input with its label. @param {{ label: string, hint?: string, wide?: boolean, onValue?: (value: string) => void }} props */
export function Field({ label, hint, wide, onValue, ...rest }) {
  const id = useId();
  return html`<div class="field ${wide ? "wide" : ""}">
    <label for=${id}>${label}</label>
    <input id=${id} autocomplete="off" spellcheck=${false} aria-describedby=${hint && `${id}-hint`}
      onInput=${(/** @type {Typed} */ event) => onValue?.(event.currentTarget.value)} ...${rest} />
    ${hint && html`<small id="${id}-hint">${hint}</small>`}
  </div>`;
}

/** @param {{ label: string, options: Option[], onValue?: (value: string) => void }} props */
export function Choice({ label, options, onValue, ...rest }) {
  const id = useId();
  const pairs = options.map((option) => (typeof option === "string" ? [option, option] : option));
  return html`<div class="field choice">
    <label for=${id}>${label}</label>
    <select id=${id} onChange=${(/** @type {Typed} */ event) => onValue?.(event.currentTarget.value)} ...${rest}>
      ${pairs.map(([value, text]) => html`<option key=${value} value=${value}>${text}</option>`)}
    </select>
  </div>`;
}

/** @param {{ label: View, onValue?: (isChecked: boolean) => void }} props */
export function Check({ label, onValue, ...rest }) {
  const onChange = (/** @type {Typed} */ event) => onValue?.(event.currentTarget.checked);
  return html`<label class="check"><input type="checkbox" onChange=${onChange} ...${rest} />${label}</label>`;
}

/** Buttons of which one is pressed. @param {{ label: string, options: string[], value: string, onValue: (value: string) => void }} props */
export function Switch({ label, options, value, onValue }) {
  return html`<div class="switch" role="group" aria-label=${label}>
    ${options.map((option) => html`<button type="button" aria-pressed=${option === value} onClick=${() => onValue(option)}>${option}</button>`)}
  </div>`;
}

/** A button that shows the error of its action. @param {{ action: () => unknown, children?: View }} props */
export function Act({ action, children, ...rest }) {
  const { isBusy, error, run } = useAction();
  return html`<button type="button" aria-disabled=${isBusy} onClick=${() => run(action)} ...${rest}>${children}</button>
    <${Problem} error=${error} />`;
}

/** Text to take away. @param {{ text: string, label: string }} props */
export function Code({ text, label }) {
  const [said, setSaid] = useState("Copy");
  const id = useId();
  useEffect(() => setSaid("Copy"), [text]);
  const copy = async () => {
    try {
      await navigator.clipboard.writeText(text);
      setSaid("Copied");
    } catch {
      // Browsers keep the clipboard from pages that come over plain HTTP.
      getSelection()?.selectAllChildren(/** @type {Node} */ (document.getElementById(id)));
      setSaid("Press Ctrl+C");
    }
  };
  return html`<div class="code">
    <pre id=${id} role="group" aria-label=${label}>${text}</pre>
    <button type="button" class="small" aria-live="polite" onClick=${copy}>${said}</button>
  </div>`;
}

/** A `details` that makes its content only while it is open. @param {{ summary: View, open?: boolean, show: () => View }} props */
export function Fold({ summary, open = false, show }) {
  const [isOpen, setOpen] = useState(open);
  const onToggle = (/** @type {{ currentTarget: HTMLDetailsElement }} */ event) => setOpen(event.currentTarget.open);
  return html`<details class="fold" open=${isOpen} onToggle=${onToggle}>
    <summary>${summary}</summary>${isOpen && html`<div class="stack">${show()}</div>`}
  </details>`;
}
