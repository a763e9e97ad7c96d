// Trying another index beside the one that searches use.

import { call, hasCode, target } from "../lib/api.js";
import { vectorNames } from "../lib/catalogue.js";
import { bytes, count, counted, micros, percent } from "../lib/format.js";
import { useLoad } from "../lib/load.js";
import { html, useEffect, useState } from "../lib/view.js";
import { Act, badge, Card, Choice, Field, shown, table } from "../parts/basics.js";
import { ask } from "../parts/dialog.js";

const KINDS = ["AUTO", "HNSW", "IVF_FLAT", "IVF_SQ8", "IVF_PQ", "IVF_RABITQ", "SCANN", "FLAT"];

/** @param {number | undefined} value An older node gives none. */
const share = (value) => (value === undefined ? "–" : percent(value));

/** @type {Record<Wire.TrialState, [string, string, string]>} */
const STATES = {
  TRIAL_STATE_UNSPECIFIED: ["unknown", "", ""],
  TRIAL_STATE_BUILDING: ["building", "accent", "The index is built beside the live one."],
  TRIAL_STATE_REPLAYING: ["replaying", "accent", "Queries are replayed on both indexes."],
  TRIAL_STATE_WON: ["won", "good", "The new index is declared, and all segments get it."],
  TRIAL_STATE_LOST: ["lost", "", "The live index is as good, or the new one's recall is too low. Nothing has changed."],
  TRIAL_STATE_FAILED: ["ended", "warn", ""],
};

/** @param {CollectionPage} props */
export function Trial({ place, described }) {
  const [isRunning, setRunning] = useState(false);
  const last = useLoad((signal) => lastTrial(place, signal), [], isRunning ? 1000 : 30_000);
  const state = last.data?.state;
  useEffect(() => setRunning(state === "TRIAL_STATE_BUILDING" || state === "TRIAL_STATE_REPLAYING"), [state]);
  const cancel = () => call("Trials.CancelTrial", target(place)).then(last.reload);
  const aside = isRunning
    ? html`<${Act} class="small" action=${cancel}>Cancel the trial<//>`
    : html`<button type="button" class="small" onClick=${() => start(place, described, last.reload)}>Try another index</button>`;
  const none = html`<p class="muted">A trial builds another index beside the live one, replays users' queries on both, and keeps the better.</p>`;
  return html`<${Card} title="Trial" aside=${aside}>${shown(last, (trial) => (trial ? outcome(trial) : none))}<//>`;
}

/** @param {Place} place @param {AbortSignal} signal */
async function lastTrial(place, signal) {
  try {
    return (await call("Trials.GetTrial", target(place), { signal })).trial ?? null;
  } catch (error) {
    if (hasCode(error, "not_found")) return null;
    throw error;
  }
}

/** @param {Wire.Trial} trial */
function outcome({ state, failure, column, live, tried, ...trial }) {
  const [label, tone, meaning] = STATES[state];
  /** @param {string} name @param {Wire.TrialFigures} figures */
  const row = (name, figures) => [name, figures.index, figures.recall.toFixed(3), share(figures.poorShare), share(figures.lostShare), micros(figures.queryUs), bytes(figures.bytes)];
  return html`<p class="line">${badge(label, tone)}<span>Column ${column}. ${failure || meaning}</span></p>
    ${state === "TRIAL_STATE_BUILDING" && html`<progress aria-label="Build" max=${trial.segments || 1} value=${trial.builtSegments + trial.progress}></progress>`}
    ${live && tried && html`${table("Trial", ["Side", "Index", "#Recall", "#Answers below 0.8", "#Below 0.5", "#Time of a query", "#Size"], [row("Live", live), row("Tried", tried)])}
      <small>On ${counted(trial.rows, "row")}, with ${count(trial.recordedQueries)} users' queries and ${count(trial.madeQueries)} made from rows.</small>`}`;
}

/** @param {Place} place @param {Description} described @param {() => void} onStarted */
function start(place, described, onStarted) {
  /** @param {string} prefix @param {string[]} names */
  const options = (prefix, names) => names.map((name) => [`${prefix}_${name.toUpperCase()}`, name]);
  ask({
    title: "Try another index",
    body: html`<p>If it reaches the recall and is clearly better, it replaces the declared index in all segments.</p>
      <${Choice} label="Column" name="column" options=${vectorNames(described)} />
      <${Choice} label="Kind" name="kind" options=${options("INDEX_KIND", KINDS)} />
      <${Choice} label="Codes, for HNSW and FLAT" name="codes" options=${options("INDEX_CODES", ["auto", "none", "sq8", "sq4", "rabitq", "inlined"])} />
      <${Choice} label="Better at" name="objective" options=${options("INDEX_OBJECTIVE", ["latency", "throughput", "memory"])} />
      <${Field} label="Recall" name="recall" type="number" min="0" max="1" step="any" defaultValue="0.95" required />`,
    verb: "Start the trial",
    run: async ({ text }) => {
      const index = /** @type {Wire.IndexSpec} */ ({ kind: text("kind"), codes: text("codes"), objective: text("objective") });
      await call("Trials.StartTrial", { ...target(place), column: text("column"), index, minRecall: Number(text("recall")) });
      onStarted();
    },
  });
}
