// What the server's OpenAPI description says about a request and the keys of its body.

/** @typedef {{ $ref?: string, type?: string | string[], description?: string, enum?: unknown[], items?: Shape,
 *   properties?: Record<string, Shape>, allOf?: Shape[], anyOf?: Shape[], oneOf?: Shape[] }} Shape */
/** @typedef {{ description: string, operationId: string, requestBody?: { content: Record<string, { schema: Shape }> } }} Operation */
/** @typedef {{ paths: Record<string, Record<string, Operation>>, components: { schemas: Record<string, Shape> } }} Api */

/** @param {Api} api */
export const operationsOf = (api) => Object.entries(api.paths).flatMap(([path, methods]) =>
  Object.entries(methods).map(([method, { description, operationId, requestBody }]) =>
    ({ name: operationId, method: method.toUpperCase(), path, description, body: requestBody?.content["application/json"]?.schema })));

/** A shape with all that it refers to. @param {Api} api @param {Shape} [shape] @returns {Shape[]} */
function formsOf(api, shape) {
  if (!shape) return [];
  const inner = [api.components.schemas[shape.$ref?.split("/").at(-1) ?? ""], ...(shape.allOf ?? []), ...(shape.anyOf ?? []), ...(shape.oneOf ?? [])];
  return [shape, ...inner.flatMap((form) => formsOf(api, form))];
}

/** The keys of the object that some keys lead to. @param {Api} api @param {Shape | undefined} body @param {string[]} path */
export function keysAt(api, body, path) {
  /** @param {Shape} [shape] @returns {Map<string, Shape>} */
  const within = (shape) =>
    new Map(formsOf(api, shape).flatMap((form) => [form, ...formsOf(api, form.items)]).flatMap((form) => Object.entries(form.properties ?? {})));
  return [...within(path.reduce((shape, key) => within(shape).get(key), body))].map(([name, shape]) => {
    const forms = formsOf(api, shape);
    const types = [...new Set(forms.flatMap((form) => form.type ?? []))].filter((type) => type !== "null");
    return { name, types, choices: forms.flatMap((form) => form.enum ?? []).filter(Boolean), about: forms.find((form) => form.description)?.description ?? "" };
  });
}

/** Where unfinished JSON ends: the keys that lead there, the start of that object, and a key that is begun. @param {string} text */
export function spotIn(text) {
  /** @type {{ sign: string, key: string, at: number }[]} */
  const open = [];
  let [last, key, begun] = ["", "", ""];
  for (const { 0: token, index } of text.matchAll(/"[^"\\]*(?:\\.[^"\\]*)*"?|\w+|\S/g)) {
    const isKey = open.at(-1)?.sign === "{" && (last === "{" || last === ",");
    if (isKey) key = token.replaceAll('"', "");
    if (isKey && /^"?\w*$/.test(token) && index + token.length === text.length) begun = token;
    if (token === "{" || token === "[") open.push({ sign: token, key: last === ":" ? key : "", at: index });
    if (token === "}" || token === "]") open.pop();
    last = token;
  }
  const outer = open.slice(0, open.findLastIndex(({ sign }) => sign === "{") + 1);
  return { path: outer.map(({ key }) => key).filter(Boolean), objectAt: outer.at(-1)?.at, begun };
}
