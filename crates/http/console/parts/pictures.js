// Links and pictures in stored values. Nothing is fetched from a site before the user allows it.

import { counted } from "../lib/format.js";
import { keep, kept } from "../lib/kept.js";
import { isSignedIn } from "../lib/session.js";
import { html, useState } from "../lib/view.js";
import { Act, Check } from "./basics.js";
import { ask } from "./dialog.js";

export const PICTURE_NAME = /image|img|picture|photo|thumb|poster|avatar|logo|(^|_)cover|bild|foto/i;

/** The server makes the page's policy of this cookie. Other ports of the host can set it too, so a source must also be kept. */
const COOKIE = "vicinal-pictures=";

/** The policy must fit the 4 KB that nginx has for the headers of an answer. */
const COOKIE_LETTERS_MAX = 2000;

const inPolicy = document.cookie.split("; ").flatMap((cookie) => (cookie.startsWith(COOKIE) ? cookie.slice(COOKIE.length).split("|") : []));
const allowed = kept("pictures").split("|").filter((source) => source && inPolicy.includes(source));

/** @param {string} source */
const isAllowed = (source) => allowed.includes(source) || (source.startsWith("https:") && allowed.includes("https:"));

/** @param {string} source */
const told = (source) => ({ "data:": "the rows themselves", "https:": "any site with HTTPS" })[source] ?? source;

/** @param {unknown} value */
export const urlOf = (value) => (typeof value === "string" && /^https?:\/\/\S+$/i.test(value) && URL.canParse(value) ? new URL(value) : undefined);

/** The picture that a value names, or the first of a list. @param {string} column @param {unknown} stored */
export function pictureOf(column, stored) {
  const value = Array.isArray(stored) ? stored[0] : stored;
  if (typeof value === "string" && value.startsWith("data:image/")) return { address: value, source: "data:", host: "" };
  const url = urlOf(value);
  // A policy cannot name other hosts than these.
  if (!url || !/^[a-z\d.-]+$/.test(url.hostname)) return undefined;
  return PICTURE_NAME.test(column) || /\.(png|jpe?g|gif|webp|avif|svg)$/i.test(url.pathname) ? { address: url.href, source: url.origin, host: url.hostname } : undefined;
}

/** A value's picture, if it has one that is allowed. @param {string} column @param {unknown} value */
export function picture(column, value) {
  const found = pictureOf(column, value);
  return found && isAllowed(found.source) ? html`<${Picture} key=${found.address} column=${column} ...${found} />` : undefined;
}

/** @param {{ column: string, address: string, host: string }} props */
function Picture({ column, address, host }) {
  const [hasFailed, setFailed] = useState(false);
  if (hasFailed) return html`<small class="picture" title="It is missing, or its site refuses it or redirects to another.">not loaded</small>`;
  // Otherwise another port of this host would get the session's cookie.
  const mode = isSignedIn && host === location.hostname ? "anonymous" : undefined;
  return html`<img class="picture" alt=${column} loading="lazy" referrerpolicy="no-referrer" crossorigin=${mode} onError=${() => setFailed(true)} src=${address} />`;
}

/** A policy holds for the life of a page, so this loads it again. @param {string[]} sources */
function allow(sources) {
  const list = sources.join("|");
  if (list.length > COOKIE_LETTERS_MAX) throw new Error("These are too many sites. Choose fewer, or any site with HTTPS.");
  document.cookie = `${COOKIE}${list}; max-age=${list ? 365 * 86_400 : 0}; samesite=lax`;
  if (list && !document.cookie.includes(COOKIE)) throw new Error("The choice is kept in a cookie. Allow cookies for this page.");
  keep("pictures", list);
  location.reload();
}

/** Asks whether to show the pictures of some rows. @param {{ rows: Record<string, unknown>[] }} props */
export function PictureChoice({ rows }) {
  const sources = [...new Set(rows.flatMap((row) => Object.entries(row).flatMap(([name, value]) => pictureOf(name, value)?.source ?? [])))];
  const wanted = sources.filter((source) => !isAllowed(source));
  if (sources.length === 0) return null;
  const choose = () => ask({
    title: "Show pictures from",
    body: html`<p class="muted">A site learns your address, and which of its pictures you look at. The choice holds in this browser.</p>
      ${[...new Set([...allowed, ...sources, "https:"])].map((source) => html`<${Check} label=${told(source)} name="source" value=${source} defaultChecked=${allowed.includes(source)} />`)}`,
    verb: "Save",
    run: ({ all }) => allow(all("source")),
  });
  if (wanted.length === 0) return html`<button type="button" class="small" onClick=${choose}>Pictures</button>`;
  return html`<div class="notice offer">
    <p class="grow">There are pictures from ${wanted.length > 3 ? counted(wanted.length, "site") : wanted.map(told).join(", ")}.${
      wanted.some((source) => source !== "data:") && " A site learns which ones you look at."}</p>
    ${wanted.length <= 3 && html`<${Act} class="small" action=${() => allow([...allowed, ...wanted])}>Show pictures<//>`}
    <button type="button" class="small" onClick=${choose}>Choose sites</button>
  </div>`;
}
