// Rows of JSON: objects on lines, in a list, or in a list within one document.

import { JsonText, members } from "../lib/json.js";
import { ROW_LETTERS_MAX } from "./text.js";

/** Finds the list in a document such as `{"rows": [{…}]}`. @param {string} head */
export function innerList(head) {
  let [depth, key] = [0, ""];
  let found;
  for (const { 0: token, index } of head.matchAll(/"[^"\\]*(?:\\.[^"\\]*)*"?|[[\]{}]/g)) {
    if (depth === 0 && (token !== "{" || key)) return undefined;
    if (depth === 1 && token[0] === '"' && (key = token) === '"id"') return undefined;
    if (depth === 1 && token === "[" && /^\[\s*\{/.test(head.slice(index))) found ??= { key, from: index };
    depth += Number("[{".includes(token)) - Number("]}".includes(token));
  }
  return found;
}

/** @param {string} text @param {number} line @returns {FileRow} */
function rowOf(text, line) {
  // Python writes this for a missing number.
  if (text.includes("NaN")) text = text.replace(/"[^"\\]*(?:\\.[^"\\]*)*"|NaN/g, (token) => (token === "NaN" ? "null" : token));
  try {
    const object = JSON.parse(text);
    const isPlain = (/** @type {string} */ key) => object[key] === null || typeof object[key] === "string";
    return { line, cells: new Map(members(text, 0).map(({ key, from, to }) => [key, isPlain(key) ? object[key] : new JsonText(text.slice(from, to))])) };
  } catch (error) {
    return { line, cells: new Map(), fault: `it is no JSON: ${/** @type {Error} */ (error).message}` };
  }
}

/** @param {AsyncIterable<string>} pieces @param {number} listAt where an inner list begins, or 0 @returns {AsyncGenerator<FileRow>} */
export async function* objectRows(pieces, listAt) {
  let [line, rowLine, depth, lists, passed, begun, isQuoted, isEscaped, isBehind] = [1, 1, 0, 0, 0, "", false, false, false];
  const unended = () => new Error(`The JSON on line ${rowLine} does not end. Check its quotes and brackets, and that the file is complete.`);
  for await (const piece of pieces) {
    let from = 0;
    for (let at = 0; at < piece.length; at++) {
      const sign = piece[at];
      if (sign === "\n") line += 1;
      if (passed++ < listAt) continue;
      if (isEscaped) isEscaped = false;
      else if (isQuoted) {
        isEscaped = sign === "\\";
        isQuoted = sign !== '"';
      } else if (sign === "{") {
        if (depth++ > 0) continue;
        if (isBehind) throw new Error(`Line ${line} begins a second document. Load such a file with the command vicinal import.`);
        [from, rowLine] = [at, line];
      } else if (depth > 0) {
        isQuoted = sign === '"';
        if (sign !== "}" || --depth > 0 || isBehind) continue;
        yield rowOf(begun + piece.slice(from, at + 1), rowLine);
        begun = "";
      } else if (sign === "[") lists += 1;
      else if (sign === "]") {
        if (--lists === 0 && listAt) [isBehind, depth] = [true, 1];
      } else if (!/[\s,]/.test(sign)) throw new Error(`Line ${line} has ${sign} where a row should begin. Each row is an object, such as {"title": "lamp"}.`);
    }
    if (depth > 0 && !isBehind && (begun += piece.slice(from)).length > ROW_LETTERS_MAX) throw unended();
  }
  if (depth > 0 || lists > 0) throw unended();
}
