// Preact with its templates. They put every value into the page as text.

import { useState } from "../vendor/hooks.js";
import htm from "../vendor/htm.js";
import { h } from "../vendor/preact.js";

export { useEffect, useErrorBoundary, useLayoutEffect, useMemo, useRef, useState } from "../vendor/hooks.js";
export { render } from "../vendor/preact.js";

export const html = htm.bind(h);

let lastId = 0;

/** An id for an element. Those of Preact would repeat in dialogs, which are trees of their own. */
export const useId = () => useState(() => `e${++lastId}`)[0];
