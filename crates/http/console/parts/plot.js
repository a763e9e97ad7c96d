// Line plots in SVG. The pointer or the arrow keys read their values.

import { most } from "../lib/format.js";
import { html, useLayoutEffect, useRef, useState } from "../lib/view.js";

/** @typedef {{ name: string, values: (number | undefined)[] }} Line */
/** @typedef {(value: number) => string} Format */

/** The size of an element, kept current. */
export function useSize() {
  const ref = useRef(/** @type {HTMLElement | null} */ (null));
  const [size, setSize] = useState({ width: 0, height: 0 });
  useLayoutEffect(() => {
    const observer = new ResizeObserver(([{ contentRect }]) => setSize({ width: contentRect.width, height: contentRect.height }));
    if (ref.current) observer.observe(ref.current);
    return () => observer.disconnect();
  }, []);
  return { ref, ...size };
}

/** A line without axes, beside a figure. @param {Line["values"]} values */
export function sparkline(values) {
  const top = most(values, (value) => value ?? 0) || 1;
  const d = pathOf(values, (at) => (at / Math.max(1, values.length - 1)) * 100, (value) => 30 - (value / top) * 27);
  return html`<svg class="sparkline" viewBox="0 0 100 32" preserveAspectRatio="none" aria-hidden="true"><path class="s0" d=${d} /></svg>`;
}

/** Plots lines over evenly spaced steps.
 * @param {{ title: string, steps: string[], lines: Line[], format: Format, range?: [number, number], base?: number }} props */
export function Plot({ title, steps, lines, format, range, base = 1000 }) {
  const { ref, width, height } = useSize();
  const [pointed, point] = useState(/** @type {number | undefined} */ (undefined));
  const [low, top] = range ?? [0, roundUp(most(lines, (line) => most(line.values, (value) => value ?? 0)), base)];
  const [left, right, last] = [62, width - 6, Math.max(1, steps.length - 1)];
  const x = (/** @type {number} */ at) => left + (at / last) * (right - left);
  const y = (/** @type {number} */ value) => 8 + (1 - (value - low) / (top - low)) * (height - 30);
  const move = (/** @type {number} */ at) => point(Math.max(0, Math.min(steps.length - 1, Math.round(at))));
  /** @param {KeyboardEvent} event */
  const onKeyDown = (event) => {
    const step = { ArrowLeft: -1, ArrowRight: 1 }[event.key];
    if (step) move((pointed ?? steps.length) + step);
  };
  const latest = Math.max(...lines.map((line) => line.values.findLastIndex((value) => value !== undefined)));
  const at = pointed ?? latest;
  return html`<figure class="plot">
    <figcaption><strong>${title}</strong><span class="muted">${steps[at]}</span></figcaption>
    <div ref=${ref} class="area" tabindex="0" role="img" aria-label="${title}: the arrow keys read the values"
      onPointerMove=${(/** @type {PointerEvent} */ event) => move(((event.offsetX - left) / (right - left)) * last)}
      onPointerLeave=${() => point(undefined)} onBlur=${() => point(undefined)} onKeyDown=${onKeyDown}>
      ${width > 0 && html`<svg width=${width} height=${height}>
        ${[low, (low + top) / 2, top].map((value) => html`
          <line x1=${left} x2=${right} y1=${y(value)} y2=${y(value)} />
          <text x=${left - 8} y=${y(value) + 4} text-anchor="end">${format(value)}</text>`)}
        <text x=${left} y=${height - 4}>${steps[0]}</text>
        <text x=${right} y=${height - 4} text-anchor="end">${steps.at(-1)}</text>
        ${pointed !== undefined && html`<line class="pointer" x1=${x(at)} x2=${x(at)} y1="8" y2=${y(low)} />`}
        ${lines.map((line, index) => html`<path class="s${index}" d=${pathOf(line.values, x, y)} />`)}
      </svg>`}
    </div>
    <ul class="legend" aria-live=${pointed === undefined ? "off" : "polite"}>
      ${lines.map(({ name, values: { [at]: value } }, index) =>
        html`<li><i class="s${index}"></i>${name} <b>${value === undefined ? "–" : format(value)}</b></li>`)}
    </ul>
  </figure>`;
}

/** One bar of several parts, with its legend.
 * @param {[string, number][]} parts @param {Format} format */
export function stackedBar(parts, format) {
  const present = parts.map(([name, size], index) => ({ name, size, tone: `s${index % 8}` })).filter(({ size }) => size > 0);
  return html`<div class="stacked" aria-hidden="true">
      ${present.map(({ name, size, tone }) => html`<span class=${tone} title=${name} style=${{ flexGrow: size * 1000 }}></span>`)}
    </div>
    <ul class="legend">${present.map(({ name, size, tone }) => html`<li><i class=${tone}></i>${name} <b>${format(size)}</b></li>`)}</ul>`;
}

/** Missing values break the line, and a value alone becomes a dot.
 * @param {Line["values"]} values @param {(at: number) => number} x @param {(value: number) => number} y */
function pathOf(values, x, y) {
  const steps = values.map((value, at) => {
    if (value === undefined) return "";
    const spot = `${x(at).toFixed(1)} ${y(value).toFixed(1)}`;
    return values[at - 1] === undefined ? `M${spot}h.01` : `L${spot}`;
  });
  return steps.join("");
}

/** The next round number, in units of 1,000 or 1,024. @param {number} value @param {number} base */
function roundUp(value, base) {
  if (value <= 0) return 1;
  const unit = base ** Math.max(0, Math.floor(Math.log(value) / Math.log(base)));
  const power = unit * 10 ** Math.floor(Math.log10(value / unit));
  return power * ([1, 2, 3, 4, 6, 8].find((step) => step * power >= value) ?? 10);
}
