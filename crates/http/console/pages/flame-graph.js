// Profiles of a node, as flame graphs that grow downwards.

import { bytesOf, call, hasCode } from "../lib/api.js";
import { bytes, micros, moment, percent } from "../lib/format.js";
import { useAction, useLoad } from "../lib/load.js";
import { html, useEffect, useMemo, useRef, useState } from "../lib/view.js";
import { Card, Check, Choice, Empty, Problem, table } from "../parts/basics.js";
import { formOf } from "../parts/dialog.js";

/** @typedef {{ name: string, value: number, parent?: Frame, calls: Map<string, Frame> }} Frame */

/** Frames below this share of the shown one are too thin to see. Zooming in brings them. */
const SHARE_MIN = 0.004;
const OWN_ROWS = 10;

/** @param {{ nodeId: string }} props */
export function FlameGraph({ nodeId }) {
  const kept = useLoad((signal) => call("Admin.Profile", { nodeId, kind: "PROFILE_KIND_LIST" }, { signal }), []);
  const [profile, setProfile] = useState(/** @type {Wire.SampledProfile | undefined} */ (undefined));
  const [isWhole, setWhole] = useState(false);
  const action = useAction();
  /** @param {SubmitEvent & { currentTarget: HTMLFormElement }} event */
  const submit = (event) => {
    event.preventDefault();
    const { text } = formOf(event.currentTarget);
    const [what, seconds] = [text("what"), Number(text("seconds"))];
    /** @type {Loose<Wire.ProfileRequest>} */
    const wanted = /^\d/.test(what) ? { kind: "PROFILE_KIND_KEPT", keptId: what } : { kind: what === "CPU" ? "PROFILE_KIND_CPU" : "PROFILE_KIND_HEAP", seconds };
    action.run(async () => setProfile((await call("Admin.Profile", { nodeId, ...wanted }, { timeoutS: seconds + 120 })).profile));
  };
  const earlier = (kept.data?.kept ?? []).map(({ id, endedUs }) => [id, `Kept at ${moment(endedUs)}`]).reverse();
  const idle = html`<${Empty} title="See where the time and the memory go"><p>The node keeps serving while it is sampled.</p><//>`;
  return html`<form class="line fields" onSubmit=${submit}>
      <${Choice} label="Profile of" name="what" options=${["CPU", "Heap", ...earlier]} />
      <${Choice} label="Seconds" name="seconds" options=${["5", "1", "30", "120"].map((seconds) => [seconds, `${seconds} s`])} />
      <button class="primary" aria-disabled=${action.isBusy}>${action.isBusy ? "Sampling…" : "Take a profile"}</button>
      ${profile && html`<${Check} label="With the runtime's frames" checked=${isWhole} onValue=${setWhole} />`}
    </form>
    <${Problem} error=${action.error ?? (hasCode(kept.error, "not_found") ? undefined : kept.error)} />
    ${profile ? html`<${Graph} key="${profile.summary?.endedUs} ${isWhole}" profile=${profile} isWhole=${isWhole} />` : idle}`;
}

/** @param {string} name */
const isOurs = (name) => /^<?vicinal/.test(name);

/** The last two parts of a function's path. @param {string} name */
const labelOf = (name) => name.replace(/::\{\{closure\}\}| as [\w:]+|<[\w,]+>|[<>]/g, "").split("::").slice(-2).join("::");

/** Leaves out the runtime's frames above Vicinal's own, which would fill the screen. @param {string[]} names */
function shortened(names) {
  const last = names.findLastIndex(isOurs);
  return names.filter((name, at) => at > last || isOurs(name));
}

/** @param {Wire.SampledProfile} profile @param {{ isWhole: boolean }} how */
function treeOf({ stacks, functions }, { isWhole }) {
  /** @type {Frame} */
  const root = { name: "all", value: 0, calls: new Map() };
  /** @type {Map<string, number>} */
  const own = new Map();
  for (const stack of stacks) {
    let frame = root;
    root.value += Number(stack.value);
    const names = stack.functions.map((at) => functions[at]);
    for (const name of [stack.thread, ...(isWhole ? names : shortened(names))].filter(Boolean)) {
      const next = frame.calls.get(name) ?? { name, value: 0, parent: frame, calls: new Map() };
      frame.calls.set(name, next);
      next.value += Number(stack.value);
      frame = next;
    }
    own.set(frame.name, (own.get(frame.name) ?? 0) + Number(stack.value));
  }
  return { root, own: [...own].sort(([, a], [, b]) => b - a) };
}

/** @param {{ profile: Wire.SampledProfile, isWhole: boolean }} props */
function Graph({ profile, isWhole }) {
  const { root, own } = useMemo(() => treeOf(profile, { isWhole }), [profile]);
  const [top, setTop] = useState(root);
  const [pointed, point] = useState(root);
  const graph = useRef(/** @type {HTMLElement | null} */ (null));
  const file = useMemo(() => URL.createObjectURL(new Blob([bytesOf(profile.pprof)])), [profile]);
  useEffect(() => () => URL.revokeObjectURL(file), [file]);
  const format = profile.summary?.kind === "PROFILE_KIND_HEAP" ? bytes : micros;
  /** @param {Frame} frame @returns {View} */
  const draw = (frame) => html`<div key=${frame.name} style=${{ width: frame === top ? "100%" : `${(100 * frame.value) / (frame.parent?.value ?? 1)}%` }}>
    <button type="button" class=${isOurs(frame.name) ? "ours" : ""} tabindex=${frame === top ? 0 : -1} title=${frame.name}
      onClick=${() => setTop(frame === top ? (frame.parent ?? root) : frame)} onFocus=${() => point(frame)} onPointerEnter=${() => point(frame)}>
      ${labelOf(frame.name)}
    </button>
    <div>${[...frame.calls.values()].filter(({ value }) => value >= SHARE_MIN * top.value).sort((a, b) => b.value - a.value).map(draw)}</div>
  </div>`;
  const drawn = useMemo(() => draw(top), [top]);
  useEffect(() => {
    if (pointed !== root) graph.current?.querySelector("button")?.focus({ preventScroll: true });
  }, [top]);
  /** @param {KeyboardEvent & { target: HTMLElement }} event */
  const onKeyDown = (event) => {
    const box = event.target.parentElement;
    const ways = { ArrowUp: box?.parentElement?.parentElement, ArrowDown: box?.lastElementChild, ArrowLeft: box?.previousElementSibling, ArrowRight: box?.nextElementSibling };
    const next = /** @type {Record<string, Element | null | undefined>} */ (ways)[event.key];
    if (next !== undefined) event.preventDefault();
    if (next && graph.current?.contains(next)) next.querySelector("button")?.focus();
  };
  if (root.value === 0) return html`<${Empty} title="The profile has no samples"><p>The node was idle. Take another under load.</p><//>`;
  const aside = html`${top !== root && html`<button type="button" class="small" onClick=${() => setTop(root)}>Show all</button>`}
    <a class="button small" href=${file} download="vicinal.pb.gz">Save for pprof</a>`;
  const rows = own.slice(0, OWN_ROWS).map(([name, value]) => [html`<code>${name}</code>`, format(value), percent(value / root.value)]);
  return html`<${Card} title="${format(root.value)} sampled" aside=${aside}>
      <p class="pointed"><b>${format(pointed.value)}, ${percent(pointed.value / root.value)}</b> <code>${pointed.name}</code></p>
      <div class="flames" ref=${graph} role="group" aria-label="Flame graph" onKeyDown=${onKeyDown}>${drawn}</div>
      <small>Callers stand above what they call. The arrows move, and a click or Enter zooms in to show thinner frames.</small>
    <//>
    <${Card} title="The ${rows.length} largest functions, without their calls">${table("Functions", ["Function", "#Own", "#Share"], rows)}<//>`;
}
