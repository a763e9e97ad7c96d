// A search as a curl command, in Python and in TypeScript.

import { pathOf, SERVER } from "../lib/api.js";
import { shardKey, tenantFilter } from "../lib/catalogue.js";
import { isOpen } from "../lib/session.js";
import { html, useState } from "../lib/view.js";
import { Code, Switch } from "../parts/basics.js";
import { ask } from "../parts/dialog.js";

/** JSON's texts are also those of Python and TypeScript. @param {unknown} value */
const literal = (value) => JSON.stringify(value);

/** @param {string} text */
export const shellWord = (text) => `'${text.replaceAll("'", "'\\''")}'`;

/** @param {object} options */
const present = (options) => Object.entries(options).filter(([, value]) => value !== undefined);

/** A value of a request. Each facet has a line. @param {string} key @param {unknown} value @param {string} margin */
const laid = (key, value, margin) =>
  (key === "facets" && Array.isArray(value) ? `[\n${value.map((facet) => `${margin}  ${literal(facet)}`).join(",\n")}\n${margin}]` : literal(value));

/** @param {SearchPage} props */
function curl({ caller, place, search }) {
  const members = present(search).map(([key, value]) => `    "${key}": ${laid(key, value, "    ")}`);
  const key = isOpen(caller) ? "" : ' \\\n  -H "authorization: Bearer $VICINAL_KEY"';
  return `curl ${shellWord(SERVER + pathOf(place, "search"))}${key} \\\n  --json ${shellWord(`{\n${members.join(",\n")}\n  }`)}`;
}

/** @param {SearchPage} props */
function python({ place, described, search: { id, key: tenant, vector, about, formula, diverse, ...options } }) {
  if (tenant) options.filter = [options.filter && `(${options.filter})`, tenantFilter(described, tenant)].filter(Boolean).join(" and ");
  const within = tenant ? `key=${described.types[shardKey(described)] === "string" ? literal(tenant) : BigInt(tenant)}, ` : "";
  const lines = [
    "import vicinal\n",
    "# The address and the key come from VICINAL_ADDRESS and VICINAL_KEY.",
    `db = vicinal.connect(${place.database === "default" ? "" : `database=${literal(place.database)}`})`,
    `collection = db[${literal(place.name)}]`,
  ];
  const column = literal(options.vector_column ?? (described.spec.default_vector || described.spec.vectors[0]?.name));
  // The server has taken the id as an integer, so BigInt does too.
  const idOf = (/** @type {string} */ id) => (described.types.id === "string" ? literal(id) : BigInt(id));
  if (id) lines.push(`vector = collection.get([${idOf(id)}], ${within}columns=[${column}])[${column}][0]`);
  if (vector) lines.push(`vector = ${literal(vector).replaceAll('"', "")}`);
  /** @param {Facet} facet */
  const facetOf = ({ column, ...rest }) => `        vicinal.${rest.bounds ? "Ranges" : "Facet"}(${[literal(column), ...named(rest)].join(", ")}),\n`;
  /** @param {object} some @returns {string[]} */
  const named = (some) => present(some).map(([name, value]) => {
    if (name === "facets") return `facets=[\n${value.map(facetOf).join("")}    ]`;
    return `${name}=${value === true ? "True" : name.endsWith("like") ? `[${value.map(idOf).join(", ")}]` : literal(value)}`;
  });
  const sought = id || vector ? "vector" : about && literal(about);
  let given = [...(sought ? [sought] : []), ...named(options)];
  if (formula || diverse !== undefined) {
    const { like, unlike, text, fuse, ...rest } = options;
    // A formula may read the parts of a fusion by these names.
    const [near, words] = ["vector", "text"].map((kind) => (formula && text && (sought || like) ? `, name="${kind}_score"` : ""));
    const examples = like && `q.Recommend(${named({ like, unlike }).join(", ")}${near})`;
    const inputs = [sought && `q.Nearest(${sought}${near})`, examples, text && `q.Text(${literal(text)}${words})`].filter(Boolean);
    lines[0] = "import vicinal\nfrom vicinal import query as q\n";
    lines.push(`query = ${inputs.length > 1 ? `q.Fuse(${[...inputs, ...named({ method: fuse })].join(", ")})` : inputs[0]}`);
    if (formula) lines.push(`query = q.Formula(${literal(formula)}, query)`);
    if (diverse !== undefined) lines.push(`query = q.Diverse(query, diversity=${diverse})`);
    given = ["query", ...named(rest)];
  }
  return [...lines, `hits = collection.search(\n${given.map((part) => `    ${part},\n`).join("")})`, "print(hits)"].join("\n");
}

/** @param {SearchPage} props */
function typescript({ caller, place, described, search }) {
  const settings = [!isOpen(caller) && "key: process.env.VICINAL_KEY", place.database !== "default" && `database: ${literal(place.database)}`].filter(Boolean);
  const members = present(search).map(([key, value]) => {
    const name = key.replace(/_(\w)/g, (_, letter) => letter.toUpperCase());
    return `  ${name}: ${key === "id" && described.types.id !== "string" ? `${BigInt(value)}n` : laid(key, value, "  ")},\n`;
  });
  return [
    'import { connect } from "vicinal";\n',
    `const db = connect(${literal(SERVER)}${settings.length ? `, { ${settings.join(", ")} }` : ""});`,
    `const hits = await db.collection(${literal(place.name)}).search({\n${members.join("")}});`,
    "console.log(hits);",
  ].join("\n");
}

/** @type {Record<string, (props: SearchPage) => string>} */
const LANGUAGES = { curl, Python: python, TypeScript: typescript };

/** The choice outlives a search. */
let lastLanguage = "curl";

/** @param {SearchPage} props */
function RequestCode(props) {
  const [language, setLanguage] = useState(lastLanguage);
  const choose = (/** @type {string} */ chosen) => setLanguage((lastLanguage = chosen));
  return html`<${Switch} label="Language" options=${Object.keys(LANGUAGES)} value=${language} onValue=${choose} />
    <${Code} label="The request" text=${LANGUAGES[language](props)} />`;
}

/** @param {SearchPage} props */
export const showCode = (props) => ask({ title: "This search as code", body: html`<${RequestCode} ...${props} />` });
