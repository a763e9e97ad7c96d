// Questions and messages above the page. They outlive it, so a new key stays in view when the session ends.

import { useAction } from "../lib/load.js";
import { html, render, useLayoutEffect, useRef, useState } from "../lib/view.js";
import { Problem } from "./basics.js";

/**
 * @typedef {object} Question
 * @property {string} title
 * @property {View} body may have named inputs
 * @property {string} [verb] the button that runs it; without one the dialog only informs
 * @property {boolean} [isDangerous]
 * @property {() => boolean} [hasEdits] Escape then asks first
 * @property {boolean} [canStop] it may be closed while it runs, which aborts the signal
 * @property {(form: Form, work: Work) => unknown} [run] the dialog stays, with the error, if this fails
 */

/** @typedef {{ signal: AbortSignal, say: (progress: string) => void }} Work */
/** @typedef {{ text: (name: string) => string, all: (name: string) => string[] }} Form */

/** @param {Question} question */
export function ask(question) {
  // A double click must not open two.
  if ([...document.querySelectorAll("dialog h2")].some((title) => title.textContent === question.title)) return;
  const host = document.body.appendChild(document.createElement("div"));
  const remove = () => {
    render(null, host);
    host.remove();
  };
  render(html`<${Dialog} question=${question} remove=${remove} />`, host);
}

/** Says for some seconds that something is done. @param {string} text */
export function announce(text) {
  const line = document.createElement("p");
  line.textContent = text;
  document.getElementById("announcements")?.replaceChildren(line);
  setTimeout(() => line.remove(), 5000);
}

/** @param {HTMLFormElement} element @returns {Form} */
export function formOf(element) {
  const data = new FormData(element);
  return { text: (name) => String(data.get(name) ?? ""), all: (name) => data.getAll(name).map(String) };
}

/** @param {{ question: Question, remove: () => void }} props */
function Dialog({ question: { title, body, verb, isDangerous, hasEdits, canStop, run }, remove }) {
  const dialog = useRef(/** @type {HTMLDialogElement | null} */ (null));
  const action = useAction();
  const [ending] = useState(() => new AbortController());
  const [progress, say] = useState("");
  const isHeld = action.isBusy && !canStop;
  useLayoutEffect(() => {
    dialog.current?.showModal();
    return () => ending.abort();
  }, []);
  /** @param {SubmitEvent & { currentTarget: HTMLFormElement }} event */
  const submit = (event) => {
    event.preventDefault();
    const form = formOf(event.currentTarget);
    action.run(async () => {
      await run?.(form, { signal: ending.signal, say });
      dialog.current?.close();
    });
  };
  // While the request runs, closing would hide its error.
  const cancel = (/** @type {Event} */ event) => {
    if (isHeld || hasEdits?.()) event.preventDefault();
    if (isHeld || !hasEdits?.()) return;
    ask({ title: "Drop your changes?", body: html`<p>They are not saved.</p>`, verb: "Drop changes", isDangerous: true, run: () => dialog.current?.close() });
  };
  return html`<dialog ref=${dialog} aria-label=${title} onClose=${remove} onCancel=${cancel}>
    <form class="stack" onSubmit=${submit}>
      <h2>${title}</h2>
      ${body}
      <footer class="line">
        <${Problem} error=${action.error} />
        ${action.isBusy && html`<span class="grow muted" role="status">${progress}</span>`}
        <button type="button" disabled=${isHeld} onClick=${() => dialog.current?.close()}>${verb ? "Cancel" : "Close"}</button>
        ${verb && html`<button class=${isDangerous ? "danger" : "primary"} aria-disabled=${action.isBusy}>${verb}</button>`}
      </footer>
    </form>
  </dialog>`;
}
