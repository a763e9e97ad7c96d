// Draws the points of a map, and lets the pointer and the keyboard move among them.

import { count } from "../lib/format.js";
import { html, useEffect, useMemo, useRef, useState } from "../lib/view.js";
import { useSize } from "../parts/plot.js";

/**
 * @typedef {object} Props
 * @property {Float32Array} points x and y of each, from -1 to 1
 * @property {Float32Array} queries the same
 * @property {import("./map-colours.js").Colours} colours
 * @property {number} only the one group that stands out, or -1
 * @property {number} chosen the point with a ring, or -1
 * @property {(at: number) => void} onPoint
 * @property {(at: number) => void} onPin
 */

/** @typedef {(x: number, y: number) => [number, number]} Project */

const ZOOM_MAX = 200;

/** Pixels within which the pointer hits a point. */
const REACH = 14;

/** @type {Record<string, number[]>} */
const DIRECTIONS = { ArrowLeft: [-1, 0], ArrowRight: [1, 0], ArrowUp: [0, -1], ArrowDown: [0, 1] };

/** @param {Props} props */
export function MapCanvas(props) {
  const { points, queries, colours, only, chosen, onPoint, onPin } = props;
  const { ref, width, height } = useSize();
  const canvas = useRef(/** @type {HTMLCanvasElement | null} */ (null));
  const drag = useRef({ x: 0, y: 0, way: 0 });
  const box = useMemo(() => boxOf(points), [points]);
  const home = { x: box.x, y: box.y, zoom: 1 };
  const [view, setView] = useState(home);
  useEffect(() => setView(home), [points]);
  // The axes mean nothing, so the picture may be stretched a little to fill its frame.
  const [fitX, fitY] = [width / box.width, height / box.height];
  const [scaleX, scaleY] = [Math.min(fitX, 1.5 * fitY), Math.min(fitY, 1.5 * fitX)].map((fit) => fit * 0.92 * view.zoom);
  /** @type {Project} */
  const project = (x, y) => [width / 2 + (x - view.x) * scaleX, height / 2 + (y - view.y) * scaleY];
  const spotOf = (/** @type {number} */ at) => project(points[2 * at], points[2 * at + 1]);
  useEffect(() => {
    if (canvas.current) draw(canvas.current, props, project, view.zoom);
  }, [points, colours, only, view, width, height]);

  /** The cheapest point by its offset from a spot. @param {number[]} spot @param {(dx: number, dy: number) => number} cost */
  const best = ([x, y], cost) => {
    let [found, least] = [-1, Infinity];
    colours.groupOf.forEach((group, at) => {
      const [px, py] = spotOf(at);
      const price = only < 0 || group === only ? cost(px - x, py - y) : Infinity;
      if (price < least) [found, least] = [at, price];
    });
    return found;
  };
  /** @param {PointerEvent} event */
  const under = ({ offsetX, offsetY }) => best([offsetX, offsetY], (dx, dy) => (Math.hypot(dx, dy) < REACH ? Math.hypot(dx, dy) : Infinity));
  /** Keeps a spot where it is. @param {number} factor @param {number[]} spot */
  const zoom = (factor, [x, y] = chosen < 0 ? [width / 2, height / 2] : spotOf(chosen)) => {
    const next = Math.max(0.5, Math.min(ZOOM_MAX, view.zoom * factor));
    const gain = 1 - view.zoom / next;
    setView({ x: view.x + ((x - width / 2) / scaleX) * gain, y: view.y + ((y - height / 2) / scaleY) * gain, zoom: next });
  };
  /** @param {number[]} direction */
  const step = ([ux, uy]) => {
    /** @param {number} dx @param {number} dy */
    const cost = (dx, dy) => (dx * ux + dy * uy > 0 ? dx * ux + dy * uy + 2 * Math.abs(dx * uy - dy * ux) : Infinity);
    const next = chosen < 0 ? best([width / 2, height / 2], Math.hypot) : best(spotOf(chosen), cost);
    if (next < 0) return;
    const [x, y] = spotOf(next);
    if (x < 0 || y < 0 || x > width || y > height) setView({ ...view, x: points[2 * next], y: points[2 * next + 1] });
    onPoint(-1);
    onPin(next);
  };
  const handlers = {
    /** @param {PointerEvent} event */
    onPointerDown(event) {
      canvas.current?.setPointerCapture(event.pointerId);
      drag.current = { x: event.clientX, y: event.clientY, way: 0 };
    },
    /** @param {PointerEvent} event */
    onPointerMove(event) {
      if (!event.buttons) return onPoint(under(event));
      const [dx, dy] = [event.clientX - drag.current.x, event.clientY - drag.current.y];
      drag.current = { x: event.clientX, y: event.clientY, way: drag.current.way + Math.hypot(dx, dy) };
      setView((last) => ({ ...last, x: last.x - dx / scaleX, y: last.y - dy / scaleY }));
    },
    onPointerUp: (/** @type {PointerEvent} */ event) => drag.current.way < 5 && onPin(under(event)),
    onPointerLeave: () => onPoint(-1),
    /** @param {WheelEvent} event */
    onWheel(event) {
      event.preventDefault();
      zoom(Math.exp(-event.deltaY / 400), [event.offsetX, event.offsetY]);
    },
    /** @param {KeyboardEvent} event */
    onKeyDown(event) {
      if (event.ctrlKey || event.metaKey || event.altKey) return;
      if (event.key in DIRECTIONS) step(DIRECTIONS[event.key]);
      else if ("+=-".includes(event.key)) zoom(event.key === "-" ? 1 / 1.5 : 1.5);
      else if (event.key === "Escape") onPin(-1);
      else return;
      event.preventDefault();
    },
  };
  const [ringX, ringY] = spotOf(chosen);
  const crosses = useMemo(() => {
    const spots = Array.from({ length: queries.length / 2 }, (_, at) => project(queries[2 * at], queries[2 * at + 1]));
    return spots.map(([x, y]) => `M${x - 4} ${y - 4}l8 8m0-8l-8 8`).join("");
  }, [queries, view, width, height]);
  return html`<div class="canvas" ref=${ref}>
    <canvas ref=${canvas} tabindex="0" role="img" aria-label="A map of ${count(points.length / 2)} rows" ...${handlers}></canvas>
    <svg aria-hidden="true"><path d=${crosses} />${chosen >= 0 && html`<circle cx=${ringX} cy=${ringY} r="7" />`}</svg>
    <div class="switch">
      <button type="button" aria-label="Zoom in" onClick=${() => zoom(1.5)}>+</button>
      <button type="button" aria-label="Zoom out" onClick=${() => zoom(1 / 1.5)}>−</button>
      <button type="button" onClick=${() => setView(home)}>Fit</button>
    </div>
  </div>`;
}

/** The middle and the size of the rectangle around all points. @param {Float32Array} points */
function boxOf(points) {
  const [[x, width], [y, height]] = [0, 1].map((axis) => {
    const values = points.filter((_, at) => at % 2 === axis).sort();
    const [low, high] = [values[0], values[values.length - 1]];
    return [(low + high) / 2, Math.max(0.1, high - low)];
  });
  return { x, y, width, height };
}

/** @param {HTMLCanvasElement} canvas @param {Props} props @param {Project} project @param {number} zoom */
function draw(canvas, { points, colours: { groups, groupOf }, only }, project, zoom) {
  const { clientWidth, clientHeight } = canvas;
  [canvas.width, canvas.height] = [clientWidth * devicePixelRatio, clientHeight * devicePixelRatio];
  const pen = /** @type {CanvasRenderingContext2D} */ (canvas.getContext("2d"));
  pen.scale(devicePixelRatio, devicePixelRatio);
  const radius = Math.max(1.3, Math.min(5, Math.sqrt((clientWidth * clientHeight * zoom) / groupOf.length) / 4.5));
  // The last groups are the grey ones, so they lie below.
  for (let group = groups.length - 1; group >= 0; group--) {
    pen.fillStyle = groups[group].tone;
    pen.globalAlpha = only < 0 || only === group ? 0.8 : 0.07;
    groupOf.forEach((its, at) => {
      if (its !== group) return;
      pen.beginPath();
      pen.arc(...project(points[2 * at], points[2 * at + 1]), radius, 0, 2 * Math.PI);
      pen.fill();
    });
  }
}
