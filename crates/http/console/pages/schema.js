// A collection's declaration: its columns, text indexes and names.

import { call, target } from "../lib/api.js";
import { shardKey } from "../lib/catalogue.js";
import { count, spoken } from "../lib/format.js";
import { useLoad } from "../lib/load.js";
import { may } from "../lib/session.js";
import { html } from "../lib/view.js";
import { Act, badge, Card, facts, shown, table } from "../parts/basics.js";
import { addAlias, addColumn, addText, changeIndex, dropAlias, dropColumn, dropText, editAll, rename } from "./schema-forms.js";

/** @param {CollectionPage} page */
export function Schema(page) {
  const { caller, place, described } = page;
  // Protobuf's JSON keeps all digits of a default.
  const loaded = useLoad((signal) => call("Collections.DescribeCollection", target(place), { signal }), [described.spec]);
  const mayManage = may(caller, "manage", place);
  /** @param {string} verb @param {(page: CollectionPage, name: string) => unknown} act @param {string} [kind] @param {string} [name] */
  const button = (verb, act, kind, name = "") =>
    mayManage && html` <${Act} key=${verb + name} class="small" aria-label=${kind && `${verb} ${kind} ${name}`} action=${() => act(page, name)}>${verb}<//>`;
  /** @param {string} label @param {string[]} heads @param {View[][]} rows each with its buttons at the end */
  const list = (label, heads, rows) => (rows.length === 0 ? html`<p class="muted">No ${label.toLowerCase()}.</p>`
    : table(label, mayManage ? [...heads, "#Actions"] : heads, mayManage ? rows : rows.map((row) => row.slice(0, -1))));
  /** @param {{ name: string, nullable: boolean }} column @param {{ about?: string, absent?: View, index?: string }} more */
  const row = ({ name, nullable }, { about, absent, index }) => [
    html`<b>${name}</b> ${name === shardKey(described) && badge("tenant")}`,
    html`${described.types[name]} <small>${about}</small>`,
    nullable ? "yes" : "no",
    absent ?? (nullable ? html`<span class="null">null</span>` : "required"),
    index ?? "–",
    name !== "id" && [index && button("Index", changeIndex, "of", name), name !== shardKey(described) && button("Drop", dropColumn, "column", name)],
  ];
  const shape = (/** @type {{ dimension: number, metric: string }} */ of) => `${count(of.dimension)} dimensions, ${spoken(of.metric, "METRIC")}`;
  return shown(loaded, ({ spec }) => spec && html`
    <${Card} title="Columns" aside=${button("Add a column", addColumn)}>
      ${list("Columns", ["Name", "Type", "May be null", "Default", "Index"], [
        row({ name: "id", nullable: false }, {}),
        ...spec.vectors.map((of) => row(of, { about: shape(of), absent: of.embed && `made of ${of.embed.from} by ${of.embed.model}`, index: spoken(of.index?.kind ?? "auto", "INDEX_KIND") })),
        ...(spec.multi?.columns ?? []).map((of) => row(of, { about: shape(of) })),
        ...(spec.sparse?.columns ?? []).map((of) => row(of, {})),
        ...spec.columns.map((of) => row(of, { about: of.far ? "far" : "", absent: of.defaultValue && html`<code>${defaultOf(of.defaultValue, of.type)}</code>`, index: spoken(of.index, "COLUMN_INDEX") })),
      ])}
    <//>
    <div class="columns">
      <${Card} title="Search by words" aside=${button("Add a text index", addText)}>
        ${list("Text indexes", ["Index", "Columns", "Language"], (spec.texts?.indexes ?? []).map(({ name, columns, language }) =>
          [html`<b>${name}</b>`, columns.map((of) => (of.weight > 1 ? `${of.name} ×${of.weight}` : of.name)).join(", "), language, button("Drop", dropText, "index", name)]))}
      <//>
      <${Card} title="Names" aside=${[button("Rename", rename), button("Add an alias", addAlias)]}>
        ${facts([["Name", spec.name], ["Database", place.database]])}
        ${list("Aliases", ["Alias"], described.aliases.map((alias) => [alias, button("Drop", dropAlias, "alias", alias)]))}
      <//>
    </div>
    <${Card} title="Settings" aside=${button("Edit the declaration", editAll)}>
      ${facts([
        ["Shards", spec.shards || ""],
        ["Voting copies", spec.replicas || "up to 3"],
        ["Reading copies", spec.readers],
        ["Replication", spec.scaling && spoken(spec.scaling.replication, "REPLICATION")],
        ["Tier", spoken(spec.tier, "TIER")],
        ["Rows expire", spec.ttl ? `at ${spec.ttl.column}` : "never"],
        ["Rows of a segment", spec.segments && count(spec.segments.maxRows)],
      ])}
    <//>`);
}

/** @param {Wire.Value} value @param {Wire.ScalarType} type @returns {string} */
function defaultOf({ listValue, intValue, doubleValue, stringValue, boolValue }, type) {
  if (listValue) return `[${listValue.values.map((item) => defaultOf(item, type)).join(", ")}]`;
  if (type === "SCALAR_TYPE_TIMESTAMP") return new Date(Number(intValue) / 1000).toJSON()?.replace(".000", "") ?? String(intValue);
  if (type === "SCALAR_TYPE_FLOAT32") return String(Number(doubleValue?.toPrecision(7) ?? intValue));
  return type === "SCALAR_TYPE_STRING" ? JSON.stringify(stringValue) : String(intValue ?? doubleValue ?? stringValue ?? boolValue);
}
