// Takes a file that is chosen, or dropped anywhere on the page.

import { html, useLayoutEffect, useRef, useState } from "../lib/view.js";
import { announce } from "./dialog.js";

/** @type {File[]} */
const handed = [];

/** Opens a page with a file. @param {string} address */
export const handTo = (address) => (/** @type {File} */ file) => {
  handed[0] = file;
  location.hash = address;
};

export const takeHanded = () => handed.pop();

/** @param {(file: File) => void} onFile @returns whether a file hovers over the page */
export function useDrop(onFile) {
  const [isOver, setOver] = useState(false);
  useLayoutEffect(() => {
    const ending = new AbortController();
    /** @param {DragEvent} event */
    const follow = (event) => {
      if (!event.dataTransfer?.types.includes("Files")) return;
      event.preventDefault();
      setOver(event.type === "dragover");
      if (event.type !== "drop" || document.querySelector("dialog")) return;
      if (event.dataTransfer.files.length === 1) onFile(event.dataTransfer.files[0]);
      else announce("Drop one file at a time.");
    };
    for (const type of /** @type {const} */ (["dragover", "dragleave", "drop"])) addEventListener(type, follow, { signal: ending.signal });
    return () => ending.abort();
  });
  return isOver;
}

/** @param {{ onFile: (file: File) => void, children?: View }} props */
export function DropZone({ onFile, children }) {
  const input = useRef(/** @type {HTMLInputElement | null} */ (null));
  /** @param {Typed} event */
  const onChange = ({ currentTarget }) => {
    if (currentTarget.files?.length) onFile(currentTarget.files[0]);
    // So the same file can be chosen again, once it is mended.
    currentTarget.value = "";
  };
  return html`<div class="drop line ${useDrop(onFile) ? "over" : ""}">
    <p>${children || "Drop a file of CSV, JSON or JSON Lines here"}</p>
    <button type="button" class=${children ? "" : "primary"} onClick=${() => input.current?.click()}>${children ? "Choose another file" : "Choose a file"}</button>
    <input type="file" hidden ref=${input} onChange=${onChange} />
  </div>`;
}
