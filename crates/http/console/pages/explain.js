// EXPLAIN as bars: phases, nodes, stages, and the ways through each segment.

import { send } from "../lib/api.js";
import { bytes, capital, count, counted, figure, micros, most, percent, spoken, sum } from "../lib/format.js";
import { useLoad } from "../lib/load.js";
import { html, useState } from "../lib/view.js";
import { badge, bar, Card, facts, Field, Fold, shown, useFirst, warnings } from "../parts/basics.js";
import { formOf } from "../parts/dialog.js";
import { stackedBar } from "../parts/plot.js";

/** How often each way runs when all are timed. */
const ROUNDS = 5;

/** What each way through a segment does. @type {Record<string, string | undefined>} */
const WAYS = {
  skip: "no row passes the filter",
  index: "asks the index",
  codes: "compares short codes first, and then the best rows",
  survivors: "scores each row that passes the filter",
  scan: "compares with every row",
  "partial index": "asks an index of only the rows that pass",
  maxscore: "skips rows that cannot reach the best scores",
  "all lists": "scores every row that has one of the terms",
  pruned: "finds candidates by the heaviest terms, and scores those",
};

/** @typedef {{ name: View, us?: number, isTaken?: boolean, note?: View }} Timed */

/** @param {{ place: Place, search: Search }} props */
export function Plan({ place, search }) {
  const [more, setMore] = useState(/** @type {{ compare_rounds?: number, why?: string }} */ ({}));
  const plan = useLoad((signal) => send(place, "explain", { ...search, analyze: true, ...more }, { signal }), [more]);
  const timeAll = plan.data?.segments.some(({ ways }) => ways.length > 1) &&
    html`<button type="button" class="small" onClick=${() => setMore({ compare_rounds: ROUNDS })}>Time every way</button>`;
  /** @param {SubmitEvent & { currentTarget: HTMLFormElement }} event */
  const askWhy = (event) => {
    event.preventDefault();
    setMore({ why: formOf(event.currentTarget).text("why") || undefined });
  };
  return html`<${Card} title="Plan" aside=${timeAll}>
    ${shown(plan, (answer) => html`${summary(answer)}${nodes(answer)}${stages(answer)}<${Segments} segments=${answer.segments} />`)}
    <form class="line fields" onSubmit=${askWhy}>
      <${Field} label="Why is a row found, or not?" name="why" placeholder="Its id" wide /><button>Explain the row</button>
    </form>
  <//>`;
}

/** Times on one scale. @param {Timed[]} items @param {(us: number) => string} [format] */
export function timeBars(items, format = micros) {
  const top = most(items, ({ us }) => us ?? 0);
  return html`<ul class="times">${items.map(({ name, us, isTaken = true, note }) => html`<li class=${isTaken ? "" : "muted"}>
    <span>${name}</span>${bar((us ?? 0) / top, isTaken ? "" : "faint")}<b>${us === undefined ? "–" : format(us)}</b>
    ${note && html`<small>${note}</small>`}
  </li>`)}</ul>`;
}

/** @param {Plain.ExplainResponse} plan */
function summary({ analysis, predicted, far, ...plan }) {
  const phases = /** @type {const} */ (["filter", "plan", "search", "merge", "columns"]);
  /** @type {[string, number][]} */
  const times = phases.map((phase) => [phase, analysis?.[`${phase}_us`] ?? 0]);
  const phased = sum(times, ([, us]) => us);
  const placed = { PLACEMENT_INLINE: "at once, without a queue", PLACEMENT_POOL: "on one thread", PLACEMENT_SPREAD: `on ${plan.threads} threads`, PLACEMENT_UNSPECIFIED: "" };
  return html`${facts([
      ["Predicted", plan.predicted_latency_us > 0 && micros(plan.predicted_latency_us)],
      ["Distances", analysis?.distances ? count(analysis.distances) : ""],
      ["Reads", predicted && bytes(predicted.memory_bytes)],
      ["From the store, uncached", far && `${bytes(far.bytes)} in ${counted(far.trips, "trip")}`],
      ...plan.models.map(({ model, us, cached }) => /** @type {[string, View]} */ ([`Model ${model}`, cached ? "from the cache" : micros(us)])),
      ["Runs", plan.in_result_cache ? "from the result cache" : placed[plan.placement]],
    ])}
    ${warnings(plan.missing_rows)}
    ${plan.stages.length === 0 && !predicted && html`<p class="muted">Your row rule hides costs and work.</p>`}
    ${plan.placement === "PLACEMENT_UNSPECIFIED" && html`<p class="muted">The predicted time and the work on words and filters need a grant with history.</p>`}
    ${phased > 0 && html`<h3>By phase</h3>${stackedBar([...times, ["between", (analysis?.total_us ?? 0) - phased]], (us) => percent(us / Math.max(phased, analysis?.total_us ?? 0)))}`}`;
}

/** @param {Plain.ExplainResponse} plan */
function nodes({ nodes, segments }) {
  if (nodes.length === 0) return null;
  const items = nodes.map(({ node_id, shards, network_us, predicted_latency_us }) => {
    const searched = sum(segments.filter(({ shard }) => shards.includes(shard)), ({ analysis }) => analysis?.us ?? 0);
    const note = [
      `${shards.length === 1 ? "shard" : "shards"} ${shards.join(", ")}`,
      network_us > 0 && `${micros(network_us)} of it for the network`,
      searched > 0 && `its segments took ${micros(searched)}`,
    ];
    return { name: `Node ${node_id}`, us: network_us + predicted_latency_us, note: note.filter(Boolean).join("; ") };
  });
  return html`<h3>By node, as predicted</h3>${timeBars(items)}`;
}

/** @param {Plain.ExplainResponse} plan */
function stages({ stages }) {
  if (stages.length === 0) return null;
  const items = stages.map(({ name, kind, target, inputs, us, found, why }) => {
    const how = { text: "words in the index", multi: "MaxSim in the column", recommend: "examples in the column", diverse: "MMR in the column" }[kind];
    const work = inputs.length ? `${inputs.join(" and ")} by ${how ?? ""} ${target}` : `${how ?? `${kind} in the column`} ${target}`;
    const terms = why?.terms.map(({ name, value }) => badge(`${name} ${value?.toPrecision(3) ?? "null"}`));
    const score = why?.score === undefined || why.score === null ? "" : `, score ${why.score.toPrecision(3)}`;
    const verdict = why && badge(why.rank ? `rank ${count(why.rank)}${score}` : `${why.reason}${score}`, why.rank ? "good" : "warn");
    return { name, us, note: html`${work}, returns ${counted(found, "row")} ${verdict} ${terms}` };
  });
  const detailed = stages.filter(({ words, segments }) => words.length || segments.length);
  return html`<h3>By stage, as shares of the time</h3>${timeBars(items, (us) => percent(us / (sum(stages, (stage) => stage.us) || 1)))}
    <div>${detailed.map((stage, at) => html`<${Fold} summary=${html`<span>Inside the stage <b>${stage.name}</b></span>`} open=${at === 0}
      show=${() => html`<${Stage} stage=${stage} />`} />`)}</div>`;
}

/** @param {{ stage: Plain.StagePlan }} props */
function Stage({ stage: { words, segments, why } }) {
  const [first, more] = useFirst(segments, 6);
  const told = (/** @type {Plain.WordPlan} */ { word, rows, share }) =>
    badge(html`<b>${word}</b> in ${counted(rows, "row")}${why ? `, adds ${figure(share)}` : ""}`);
  return html`${words.length > 0 && html`<p class="line tight">${words.map(told)}</p>`}
    ${first.map(({ shard, segment, rows, passing_rows, ways, blocks_read, blocks_skipped, candidates, recall }) => html`
      <small>Segment ${segment} of shard ${shard}: ${passing(rows, passing_rows)}${
        blocks_read ? `, ${count(blocks_read)} of ${counted(blocks_read + blocks_skipped, "block")} read` : ""}${
        candidates ? `, ${counted(candidates, "candidate")}` : ""}${recall ? `, expects recall ${figure(recall)}` : ""}${ways.length > 0 && ". Predicted:"}</small>
      ${timeBars(ways.map(({ way, predicted_us }, at) => ({ ...named(way, at === 0), us: predicted_us })))}`)}
    ${more}`;
}

/** @param {number} rows @param {number} passed */
const passing = (rows, passed) => (rows === passed ? counted(rows, "row") : `${count(passed)} of ${counted(rows, "row")} pass`);

/** A way, with what it does. @param {string} way @param {boolean} isTaken */
export function named(way, isTaken) {
  const word = spoken(way, "PLAN_WAY");
  return { name: html`${capital(word)} ${isTaken && badge("taken", "accent")}`, note: WAYS[word], isTaken };
}

/** @param {{ segments: Plain.SegmentPlan[] }} props */
function Segments({ segments }) {
  const [first, more] = useFirst(segments.filter(({ rows }) => rows > 0).sort((a, b) => (b.analysis?.us ?? 0) - (a.analysis?.us ?? 0)), 10);
  if (first.length === 0) return null;
  const folds = first.map((plan, at) => {
    const summary = html`<span class="grow">Segment ${plan.segment} of shard ${plan.shard} <small>${passing(plan.rows, plan.passing_rows)}</small></span>
      ${plan.analysis && html`<b>${percent(plan.analysis.us / (sum(segments, (of) => of.analysis?.us ?? 0) || 1))}</b>`}`;
    const show = () => html`<small>${capital(spoken(plan.state, "SEGMENT_STATE"))}, ${plan.index}. The bars are predictions, unless they say measured.</small>
      ${timeBars(plan.ways.map(wayOf))}`;
    return html`<${Fold} key="${plan.shard} ${plan.segment}" summary=${summary} open=${at === 0} show=${show} />`;
  });
  return html`<h3>By segment, with the ways not taken</h3><div>${folds}</div>${more}`;
}

/** @param {Plain.PlanCandidate} candidate @returns {Timed} */
function wayOf({ way, chosen, effort, predicted, recall, reason, run, is_far }) {
  const { name, note: meaning } = named(way, chosen);
  const note = [
    meaning,
    run && `measured, with recall ${run.recall.toFixed(2)}`,
    run && predicted && `predicted ${micros(predicted.latency_us)}`,
    effort > 0 && `effort ${count(effort)}`,
    recall && `expects recall ${figure(recall.mean)}`,
    is_far && "reads from the store",
    reason,
  ];
  return { name, us: run?.us ?? predicted?.latency_us, isTaken: chosen, note: note.filter(Boolean).join("; ") };
}
