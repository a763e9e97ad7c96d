// What the two pages that load a file share: how it is read, and the load itself.

import { SEPARATORS } from "../files/csv.js";
import { survey } from "../files/survey.js";
import { Upload } from "../files/upload.js";
import { bytes, count, counted } from "../lib/format.js";
import { useAction, useLoad } from "../lib/load.js";
import { html, useEffect, useRef, useState } from "../lib/view.js";
import { Choice, Field, Fold, Problem, table, warnings } from "../parts/basics.js";
import { announce, ask } from "../parts/dialog.js";
import { DropZone, takeHanded } from "../parts/drop-zone.js";

/** @typedef {import("../files/survey.js").Survey} Survey */

const ENCODINGS = "utf-8 utf-16le utf-16be windows-1252 windows-1250 windows-1251 windows-1253 windows-1254 windows-1255 windows-1256 macintosh shift_jis gb18030 big5 euc-kr".split(" ");

/** Takes a file and surveys it. `key` changes with the file and with the names of its columns. */
export function useFile() {
  const [{ file, round }, setFile] = useState(() => ({ file: takeHanded(), round: 0 }));
  const [reading, setReading] = useState(/** @type {Reading} */ ({}));
  const [read, onBytes] = useState(0);
  const { data, error, isLoading } = useLoad(async (signal) => file && { round, found: await survey(file, reading, { signal, onBytes }) }, [round, reading]);
  const found = data?.round === round ? data.found : undefined;
  /** @param {File} file */
  const onFile = (file) => {
    setFile({ file, round: round + 1 });
    setReading({});
  };
  /** @param {string} label @param {keyof Reading} key @param {import("../parts/basics.js").Option[]} options @param {string} [guess] */
  const choice = (label, key, options, guess = "") => html`<${Choice} label=${label} options=${guess ? options : [["", "As the file shows"], ...options]}
    value=${reading[key] || guess} onValue=${(/** @type {string} */ value) => setReading({ ...reading, [key]: value })} />`;
  const options = () => html`<div class="line fields">
    ${choice("Encoding", "encoding", ENCODINGS, found?.encoding)}
    ${(!found || found.layout) && html`${choice("Separator", "separator", Object.entries(SEPARATORS), found?.layout?.separator)}
      <${Field} label="Line of names, or 0" type="number" min="0" placeholder=${found?.layout?.namesLine} defaultValue=${reading.namesLine}
        onChange=${(/** @type {Typed} */ event) => setReading({ ...reading, namesLine: event.currentTarget.value })} />`}
    ${choice("Decimal mark", "mark", [[".", "Point: 1,234.5"], [",", "Comma: 1.234,5"]])}
    ${choice("Order of dates", "order", [["day", "Day first: 31/01"], ["month", "Month first: 01/31"]])}
  </div>`;
  const isUnsure = Boolean(error || Object.keys(reading).length || found?.notes.length || found?.columns.some(({ doubts }) => doubts.mark || doubts.order));
  const view = html`<${DropZone} onFile=${onFile}>${file && html`<b>${file.name}</b>, ${bytes(file.size)}${found && !isLoading && `, ${counted(found.rows, "row")}`}`}<//>
    ${file && html`<${Problem} error=${error} />${warnings(found?.notes ?? [])}
      <${Fold} key="${round} ${isUnsure}" summary="How the file is read" open=${isUnsure} show=${options} />
      ${isLoading && html`<progress class="waiting" aria-label="Reading the file" max=${file.size} value=${read}></progress>`}`}`;
  return { view, file, found, isReading: Boolean(file) && isLoading, key: JSON.stringify([round, found?.columns.map(({ name }) => name)]) };
}

/** @param {import("../files/survey.js").Guess} guess */
export function examplesOf({ examples, note, doubts, type }) {
  const doubt = type !== "string" && (doubts.mark || doubts.order);
  return html`<p class="examples muted">${examples.join(" · ")}</p>${(doubt || note) && html`<small class="doubt">${doubt ? `${doubt}. Choose above.` : note}</small>`}`;
}

/** @param {import("../files/upload.js").Job} job @param {(written: number) => void} onEnd */
export const upload = (job, onEnd) => ask({ title: `Loading into ${job.place.name}`, body: html`<${Loading} job=${job} onEnd=${onEnd} />` });

/** It stays open if a row was left out. @param {{ job: import("../files/upload.js").Job, onEnd: (written: number) => void }} props */
function Loading({ job, onEnd }) {
  const [, redraw] = useState({});
  const [ending] = useState(() => new AbortController());
  const [work] = useState(() => new Upload(job, ending.signal, () => redraw({})));
  const action = useAction();
  const element = useRef(/** @type {HTMLElement | null} */ (null));
  const { rows } = job.survey;
  const load = () => action.run(async () => {
    await work.run();
    if (work.written === rows) element.current?.closest("dialog")?.close();
  });
  useEffect(() => {
    load();
    addEventListener("beforeunload", (event) => work.done < rows && event.preventDefault(), { signal: ending.signal });
    return () => {
      ending.abort();
      announce(`${work.done < rows ? "Stopped. At least " : ""}${count(work.written)} of ${counted(rows, "row")} loaded.`);
      onEnd(work.written);
    };
  }, []);
  const leftOut = work.bad + work.existing;
  return html`<div ref=${element} class="stack">
    <progress aria-label="Rows loaded" max=${rows} value=${work.done}></progress>
    <p>${count(work.written)} of ${counted(rows, "row")} loaded. ${action.isBusy && "Closing this stops it."}</p>
    <${Problem} error=${action.error} retry=${load} />
    ${leftOut > 0 && html`${warnings([`Left out: ${counted(work.bad, "bad row")}, and ${count(work.existing)} whose id exists.${leftOut > work.named.length ? ` Here are ${work.named.length} of them.` : ""}`])}
      ${table("Rows left out", ["Line", "Why"], work.named.toSorted((a, b) => a[0] - b[0]))}`}
  </div>`;
}
