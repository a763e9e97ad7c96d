// Hooks that ask the server, and keep its answer or its error.

import { useEffect, useRef, useState } from "./view.js";

/** @param {unknown} thrown */
const asError = (thrown) => (thrown instanceof Error ? thrown : new Error(String(thrown)));

/**
 * Loads now, whenever `inputs` change, and every `everyMs` while the tab is in view. The last
 * answer stays until the next one is there. After an error it stays only if the inputs are the same.
 * @template T
 * @param {(signal: AbortSignal) => Promise<T | undefined> | undefined} load
 * @param {unknown[]} inputs
 * @param {number} [everyMs]
 * @returns {Loaded<T>}
 */
export function useLoad(load, inputs, everyMs) {
  const key = JSON.stringify(inputs);
  const [round, setRound] = useState(0);
  const [state, setState] = useState(/** @type {{ data?: T, error?: Error, key?: string, round?: number }} */ ({}));
  useEffect(() => {
    const ending = new AbortController();
    const { signal } = ending;
    let timer = 0;
    const wait = () => {
      if (everyMs) timer = window.setTimeout(() => (document.hidden ? wait() : run()), everyMs);
    };
    const run = async () => {
      try {
        const data = await load(signal);
        if (!signal.aborted) setState({ data, key, round });
      } catch (thrown) {
        const error = asError(thrown);
        if (!signal.aborted) setState((last) => ({ data: last.key === key ? last.data : undefined, error, key, round }));
      }
      if (!signal.aborted) wait();
    };
    run();
    return () => {
      ending.abort();
      clearTimeout(timer);
    };
  }, [key, round, everyMs]);
  const isLoading = state.key !== key || state.round !== round;
  const error = state.key === key ? state.error : undefined;
  return { data: state.data, error, isLoading, reload: () => setRound((last) => last + 1) };
}

/** Runs what the user asks for, one at a time, so that a double click counts once. */
export function useAction() {
  const isRunning = useRef(false);
  const [state, setState] = useState(/** @type {{ isBusy: boolean, error?: Error }} */ ({ isBusy: false }));
  /** @param {() => unknown} action */
  const run = async (action) => {
    if (isRunning.current) return;
    isRunning.current = true;
    setState({ isBusy: true });
    try {
      await action();
      setState({ isBusy: false });
    } catch (thrown) {
      setState({ isBusy: false, error: asError(thrown) });
    }
    isRunning.current = false;
  };
  return { ...state, run };
}
