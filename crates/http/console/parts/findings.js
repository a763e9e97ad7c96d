// What the doctor finds, with its advice.

import { bytes, capital, counted, micros } from "../lib/format.js";
import { html } from "../lib/view.js";
import { badge, Code, Fold, silentNodes } from "./basics.js";

const PRIORITIES = [["Act now", "bad"], ["Users feel it", "warn"], ["Worth a look", ""]];

/** @param {Wire.FindingsResponse} answer @param {{ open: boolean }} how */
export function findings({ findings, silent, nodeIds }, { open }) {
  const calm = html`<p class="line">${badge("No findings", "good")}
    <span class="muted">The doctor has checked the last minute of ${counted(nodeIds.length, "node")}.</span></p>`;
  const folds = findings.map((finding) => {
    const [label, tone] = PRIORITIES[finding.priority - 1] ?? PRIORITIES[2];
    const about = [Number(finding.nodeId) && nodeIds.length > 1 ? `node ${finding.nodeId}` : "", finding.subject];
    const summary = html`${badge(label, tone)}<span class="grow">${prose(finding.sign)}</span>
      <span class="muted">${about.filter(Boolean).join(", ")}</span>`;
    const key = `${finding.rule} ${finding.nodeId} ${finding.subject}`;
    return html`<${Fold} key=${key} summary=${summary} open=${open} show=${() => advice(finding)} />`;
  });
  return html`${silentNodes(silent)}${findings.length ? html`<div>${folds}</div>` : calm}`;
}

/** The doctor writes names and commands in backticks. @param {string} text */
export const prose = (text) => capital(text).split("`").map((part, at) => (at % 2 ? html`<code>${part}</code>` : part));

/** @param {Wire.Finding} finding */
function advice({ cause, advice, command, gain }) {
  const format = gain?.unit === "bytes" ? bytes : micros;
  return html`<p class="muted">${prose(cause)}</p>
    <p>${prose(advice)}</p>
    ${gain && html`<p>Predicted ${gain.of}: from <b>${format(gain.before)}</b> to <b>${format(gain.after)}</b>.</p>`}
    ${command && html`<${Code} label="Command" text=${command} />`}`;
}
