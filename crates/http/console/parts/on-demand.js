// Pages whose code is fetched when they are first opened.

import { textAt } from "../lib/api.js";
import { useLoad } from "../lib/load.js";
import { html } from "../lib/view.js";
import { Head, Problem } from "./basics.js";

/** @param {() => Promise<unknown>} fetchView */
export function onDemand(fetchView) {
  /** @type {unknown} */
  let view;
  /** @param {AbortSignal} signal */
  const load = async (signal) => {
    if (view) return;
    // A browser remembers an import that has failed, so none is tried while the server is away.
    await textAt("/console/icon.svg", signal);
    view = await fetchView().catch((cause) => {
      throw new Error("This page could not be loaded. The server may have been upgraded. Reload the console.", { cause });
    });
  };
  return (/** @type {{ entry?: { title: string } }} */ props) => {
    const { error, reload } = useLoad(load, [], view ? undefined : 5000);
    if (view) return html`<${view} ...${props} />`;
    return html`${props.entry && html`<${Head} title=${props.entry.title} />`}
      ${error ? html`<${Problem} error=${error} retry=${reload} />` : html`<p class="waiting muted" role="status">Loading…</p>`}`;
  };
}
