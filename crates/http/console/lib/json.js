// JSON documents kept as text, because JavaScript rounds large integers and reorders keys.

/** JSON that is passed on letter by letter. */
export class JsonText {
  /** @param {string} text valid JSON */
  constructor(text) {
    this.text = text;
  }
}

/** Writes a request. @param {unknown} value @returns {string} */
export function stringify(value) {
  if (value instanceof JsonText) return value.text;
  if (Array.isArray(value)) return `[${value.map(stringify).join(",")}]`;
  if (typeof value !== "object" || value === null) return JSON.stringify(value);
  const present = Object.entries(value).filter(([, member]) => member !== undefined);
  return `{${present.map(([key, member]) => `${JSON.stringify(key)}:${stringify(member)}`).join(",")}}`;
}

/** Reads an answer. The values of its `json` columns become JsonText. @param {string} text */
export function parse(text) {
  const answer = JSON.parse(text);
  const types = answer.types ?? {};
  if (!Object.values(types).includes("json")) return answer;
  /** @param {Record<string, unknown>} row @param {number} start */
  const keep = (row, start) => {
    for (const { key, from, to } of members(text, start)) {
      if (types[key] === "json" && row[key] !== null) row[key] = new JsonText(text.slice(from, to));
    }
  };
  for (const list of members(text, text.indexOf("{"))) {
    if (list.key !== "rows" && list.key !== "hits") continue;
    members(text, list.from).forEach(({ from }, index) => {
      if (list.key === "rows") return keep(answer.rows[index], from);
      const row = members(text, from).find(({ key }) => key === "row");
      if (row) keep(answer.hits[index].row, row.from);
    });
  }
  return answer;
}

/** Lays JSON out on lines, without changing a value. @param {string} text */
export function indent(text) {
  let laid = "";
  let depth = 0;
  let last = "";
  for (const { from, to } of tokens(text, 0)) {
    const token = text.slice(from, to);
    const isEnd = token === "}" || token === "]";
    const isFirst = last === "{" || last === "[";
    depth += Number(isFirst) - Number(isEnd);
    if (isEnd !== isFirst || last === ",") laid += `\n${"  ".repeat(depth)}`;
    laid += token === ":" ? ": " : token;
    last = token;
  }
  return laid;
}

/** Takes the spaces between tokens out. @param {string} text valid JSON */
export const compact = (text) => Array.from(tokens(text, 0), ({ from, to }) => text.slice(from, to)).join("");

/** Finds the members of the object or array at `start`. @param {string} text @param {number} start */
export function members(text, start) {
  const found = [];
  let [depth, key, from, to] = [0, "", -1, -1];
  if (!"{[".includes(text[start])) return [];
  for (const token of tokens(text, start)) {
    const sign = text[token.from];
    if (depth === 1 && ":,]}".includes(sign)) {
      if (sign === ":") key = JSON.parse(text.slice(from, to));
      else if (from >= 0) found.push({ key, from, to });
      from = -1;
    } else if (depth > 0) {
      if (from < 0) from = token.from;
      to = token.to;
    }
    depth += Number("{[".includes(sign)) - Number("}]".includes(sign));
    if (depth === 0) break;
  }
  return found;
}

/** @param {string} text valid JSON @param {number} start */
function* tokens(text, start) {
  for (let from = start, to; from < text.length; from = to) {
    to = from + 1;
    if (text[from] <= " ") continue;
    if (text[from] === '"') {
      while (text[to] !== '"') to += text[to] === "\\" ? 2 : 1;
      to += 1;
    } else if (!"{}[]:,".includes(text[from])) {
      while (text[to] > " " && !",]}".includes(text[to])) to += 1;
    }
    yield { from, to };
  }
}
