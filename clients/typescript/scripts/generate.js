// Makes src/wire.ts and src/calls.ts from proto/openapi.json. Without UPDATE=1 it only compares.

import { readFileSync, writeFileSync } from "node:fs";

/**
 * @typedef {object} Keywords
 * @property {string} [$ref]
 * @property {string | string[]} [type]
 * @property {string} [description]
 * @property {unknown} [const]
 * @property {unknown[]} [enum]
 * @property {Schema[]} [oneOf]
 * @property {Schema[]} [anyOf]
 * @property {Schema[]} [allOf]
 * @property {Schema} [items]
 * @property {Schema[]} [prefixItems]
 * @property {Record<string, Schema>} [properties]
 * @property {Schema} [additionalProperties]
 * @property {string[]} [required]
 *
 * @typedef {Keywords | boolean} Schema
 * @typedef {{ content?: Record<string, { schema?: Schema, itemSchema?: Schema }> }} Body
 * @typedef {{ description?: string, requestBody?: Body, responses: Record<string, Body> }} Operation
 */

const HEAD = "// Made from proto/openapi.json by `UPDATE=1 node scripts/generate.js`.\n";
const CALL = /^\/vicinal\.v1\.(\w+\/\w+)$/;

/** @type {{ paths: Record<string, Record<string, Operation>>, components: { schemas: Record<string, Schema> } }} */
const api = JSON.parse(readFileSync("../../proto/openapi.json", "utf8"));

/** @param {string} name */
function identifier(name) {
  return name.replace("#/components/schemas/", "").replace(/\W/g, "_");
}

/** @type {(schema: Schema | Operation, indent: string) => string} */
function comment(schema, indent) {
  const text = typeof schema === "object" && schema.description?.replace(/\s+/g, " ").trim();
  return text ? `${indent}/** ${text.replaceAll("*/", "*\\/")} */\n` : "";
}

/** @type {(types: string[]) => string} */
function union(types) {
  return types.includes("unknown") ? "unknown" : [...new Set(types)].join(" | ");
}

/** @type {(schema: Schema | undefined, indent: string) => string} */
function typeOf(schema, indent) {
  if (typeof schema !== "object") return schema === false ? "never" : "unknown";
  if (schema.$ref) return identifier(schema.$ref);
  if ("const" in schema) return JSON.stringify(schema.const);
  if (schema.enum) return union(schema.enum.map((it) => JSON.stringify(it)));
  const each = (/** @type {Schema[]} */ all) => all.map((it) => typeOf(it, indent));
  const parts = [
    ...(schema.type ? [union([schema.type].flat().map((it) => plain(it, schema, indent)))] : []),
    ...[schema.oneOf, schema.anyOf].flatMap((all) => (all ? [union(each(all))] : [])),
    ...each(schema.allOf ?? []),
  ].filter((part) => part !== "unknown");
  return parts.length > 1 ? parts.map((it) => `(${it})`).join(" & ") : (parts[0] ?? "unknown");
}

/** @type {(type: string, schema: Keywords, indent: string) => string} */
function plain(type, schema, indent) {
  if (type === "integer") return "number";
  if (type === "object") return object(schema, indent);
  if (type !== "array") return type;
  if (schema.prefixItems) return `[${schema.prefixItems.map((it) => typeOf(it, indent))}]`;
  return `Array<${typeOf(schema.items, indent)}>`;
}

/** @type {(schema: Keywords, indent: string) => string} */
function object(schema, indent) {
  const inner = `${indent}  `;
  const members = Object.entries(schema.properties ?? {}).map(([name, property]) => {
    const key = /^[a-z]\w*$/i.test(name) ? name : JSON.stringify(name);
    const type = typeOf(property, inner);
    const member = schema.required?.includes(name) ? `: ${type}` : `?: ${type} | undefined`;
    return `${comment(property, inner)}${inner}${key}${member};\n`;
  });
  const others = `{ [key: string]: ${typeOf(schema.additionalProperties, indent)} }`;
  if (members.length === 0) return others;
  return `{\n${members.join("")}${indent}}${schema.additionalProperties ? ` & ${others}` : ""}`;
}

/** @param {Body | undefined} body */
function contentOf(body) {
  const [type = "", media] = Object.entries(body?.content ?? {})[0] ?? [];
  return { schema: media?.itemSchema ?? media?.schema, isStream: /jsonl|ndjson/.test(type) };
}

/** @type {(schema: Schema | undefined) => Record<string, Schema>} */
function propertiesOf(schema) {
  if (typeof schema !== "object") return {};
  if (!schema.$ref) return schema.properties ?? {};
  return propertiesOf(api.components.schemas[schema.$ref.split("/").at(-1) ?? ""]);
}

const operations = Object.entries(api.paths).flatMap(([path, methods]) =>
  Object.entries(methods)
    .filter(([, operation]) => operation.responses)
    .map(([method, operation]) => ({
      call: CALL.exec(path)?.[1],
      route: `${method.toUpperCase()} ${path}`,
      operation,
      request: contentOf(operation.requestBody).schema,
      ...contentOf(operation.responses["200"]),
    })),
);

/** @type {(name: string, chosen: typeof operations) => string} */
function table(name, chosen) {
  const rows = chosen.map(({ call, route, operation, request, schema }) => {
    const given = request ? typeOf(request, "  ") : "undefined";
    const types = `{ request: ${given}; answer: ${typeOf(schema, "  ")} }`;
    return `${comment(operation, "  ")}  "${call ?? route}": ${types};\n`;
  });
  return `export interface ${name} {\n${rows.join("")}}\n`;
}

function wire() {
  const calls = operations.filter((it) => it.call);
  const tables = {
    Routes: operations.filter((it) => it.route.includes(" /v1/collections")),
    Calls: calls.filter((it) => !it.isStream),
    Streams: calls.filter((it) => it.isStream),
  };
  const types = Object.entries(api.components.schemas).map(
    ([name, it]) => `${comment(it, "")}export type ${identifier(name)} = ${typeOf(it, "")};\n`,
  );
  return [HEAD, ...Object.entries(tables).map((it) => table(...it)), ...types].join("\n");
}

function calls() {
  const rows = operations.flatMap(({ call, request, isStream }) => {
    const { database, options } = propertiesOf(request);
    const kind = /(Read|Write)Options/.exec(JSON.stringify(options ?? ""))?.[1]?.toLowerCase();
    const traits = [database && "database", kind, isStream && "stream"].filter(Boolean);
    return call ? [`  "${call}": "${traits.join(" ")}",\n`] : [];
  });
  const said = "Whether each call names a database, has options of a read or a write, and streams.";
  return `${HEAD}\n/** ${said} */\nexport const TRAITS = {\n${rows.join("")}};\n`;
}

for (const [path, made] of Object.entries({ "src/wire.ts": wire(), "src/calls.ts": calls() })) {
  if (process.env.UPDATE) {
    writeFileSync(path, made);
  } else if (readFileSync(path, "utf8") !== made) {
    console.error(`${path} is stale: run \`UPDATE=1 make test-typescript\``);
    process.exitCode = 1;
  }
}
