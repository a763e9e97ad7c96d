// A picture of the vectors. The server makes it, and sends 8 bytes for each point.

import { bytesOf, call, send, target } from "../lib/api.js";
import { keyOf, shardKey, vectorNames, withKey } from "../lib/catalogue.js";
import { count, counted } from "../lib/format.js";
import { JsonText } from "../lib/json.js";
import { useLoad } from "../lib/load.js";
import { change, link } from "../lib/route.js";
import { may } from "../lib/session.js";
import { html, useEffect, useLayoutEffect, useMemo, useState } from "../lib/view.js";
import { Check, Choice, Empty, Problem, shown, warnings } from "../parts/basics.js";
import { FilterField } from "../parts/filter.js";
import { brief, briefId, tellingColumns } from "../parts/values.js";
import { MapCanvas } from "./map-canvas.js";
import { colouring } from "./map-colours.js";

/** Making a map takes seconds of the server's time. Passing over a point asks for its row after a pause. */
const MAP_TIMEOUT_S = 600;
const PAUSE_MS = 60;

/** @param {CollectionPage} props */
export function MapPage(props) {
  const { caller, place, described, query } = props;
  const [draft, setDraft] = useState(query.filter ?? "");
  useLayoutEffect(() => setDraft(query.filter ?? ""), [query.filter]);
  const vectors = vectorNames(described);
  const colourable = described.spec.columns.filter(({ name }) => !/^(array|json)/.test(described.types[name])).map(({ name }) => name);
  const colour = query.colour ?? fewValues(described, colourable) ?? "-";
  const request = {
    ...target(place),
    vectorColumn: query.column ?? vectors[0],
    rows: Number(query.rows ?? 5000),
    filter: query.filter ? { text: query.filter } : undefined,
    withQueries: Boolean(query.queries),
    // Reading by ids would take a request for each tenant.
    colourBy: shardKey(described) && colourable.includes(colour) ? colour : undefined,
  };
  const map = useLoad((signal) => (vectors.length ? call("Search.Map", request, { signal, timeoutS: MAP_TIMEOUT_S }) : undefined), [request]);
  if (vectors.length === 0) return html`<${Empty} title="This collection has no dense vectors"><p>A map shows which vectors are near each other.</p><//>`;
  /** @param {string} key */
  const set = (key) => (/** @type {string} */ value) => change({ [key]: value });
  /** @param {Event} event */
  const submit = (event) => {
    event.preventDefault();
    if (!change({ filter: draft.trim() })) map.reload();
  };
  /** @param {Wire.MapResponse} answer */
  const show = (answer) =>
    answer.points
      ? html`<${Picture} ...${props} map=${answer} colour=${colourable.includes(colour) ? colour : undefined} isStale=${map.isLoading} />`
      : html`<${Empty} title=${query.filter ? "No row with a vector passes this filter" : "There are no vectors to draw"} />`;
  return html`<form class="line fields" onSubmit=${submit}>
      <${FilterField} place=${place} described=${described} value=${draft} onValue=${setDraft} isMain />
      <button class="primary">Draw</button>
      <${Choice} label="Colour by" options=${[["-", "Nothing"], ...colourable]} value=${colour} onValue=${set("colour")} />
      <${Choice} label="Points" options=${["1000", "5000", "10000"].map((rows) => [rows, count(rows)])} value=${request.rows} onValue=${set("rows")} />
      ${vectors.length > 1 && html`<${Choice} label="Vector column" options=${vectors} value=${request.vectorColumn} onValue=${set("column")} />`}
      ${may(caller, "manage", place) && html`<${Check} label="Users' queries" checked=${request.withQueries}
        onValue=${(/** @type {boolean} */ is) => change({ queries: is ? "1" : "" })} />`}
    </form>
    ${map.isLoading && !map.data ? html`<${Empty} title="The server is drawing the map"><progress aria-label="Drawing"></progress><//>` : shown(map, show)}`;
}

/** A column that makes good colours: a string with a bitmap index has few values.
 * @param {Description} described @param {string[]} names */
function fewValues({ segments, types }, names) {
  const bitmaps = segments.flatMap(({ indexes }) => indexes.filter(({ index }) => index === "bitmap").map(({ column }) => column));
  return names.find((name) => types[name] === "string" && bitmaps.includes(name));
}

/** @param {string} base64 */
function floatsOf(base64) {
  const view = new DataView(bytesOf(base64).buffer);
  return Float32Array.from({ length: view.byteLength / 4 }, (_, at) => view.getFloat32(4 * at, true));
}

/** The values of a column, as rows have them. @param {Wire.ColumnValues} [column] @returns {unknown[]} */
function valuesOf(column) {
  const { bools, ints, floats, doubles, strings, timestamps, nulls = "" } = column ?? {};
  const times = timestamps?.values.map((us) => new Date(Number(us) / 1000).toJSON());
  const bits = bytesOf(nulls);
  return (times ?? (bools ?? ints ?? floats ?? doubles ?? strings)?.values ?? []).map((value, at) => ((bits[at >> 3] >> (at & 7)) & 1 ? null : value));
}

/** @param {CollectionPage & { map: Wire.MapResponse, colour?: string, isStale: boolean }} props */
function Picture(props) {
  const { place, described, query, map, colour, isStale } = props;
  const ids = (map.ids?.ints ?? map.ids?.strings)?.values ?? [];
  const [points, queries] = useMemo(() => [map.points, map.queryPoints].map(floatsOf), [map]);
  // Reading the values by id takes a moment, where a new map with them would take seconds.
  const values = useLoad(
    (signal) => (colour && !shardKey(described) ? send(place, "get", { ids, columns: [colour] }, { signal }).then(({ rows }) => ({ rows, colour })) : undefined),
    [colour, map.points.length, map.points.slice(0, 64)],
  );
  const colours = useMemo(() => {
    if (map.colours) return colouring(valuesOf(map.colours), described.types[map.colours.name]);
    const { rows = [], colour = "" } = values.data ?? {};
    const byId = new Map(rows.map((row) => [row.id, row[colour]]));
    return colouring(ids.map((id) => byId.get(id) ?? null), described.types[colour]);
  }, [values.data, map]);
  const [only, setOnly] = useState(-1);
  useEffect(() => setOnly(-1), [colours]);
  const [pointed, setPointed] = useState(-1);
  const [pinned, setPinned] = useState(-1);
  useEffect(() => [setPointed, setPinned].forEach((set) => set(-1)), [map.points]);
  const keys = useMemo(() => valuesOf(map.keys), [map]);
  const chosen = pointed < 0 ? pinned : pointed;
  const id = ids[chosen];
  const sample = Number(map.passingRows) > ids.length ? `A sample of ${count(ids.length)} of ${counted(map.passingRows, "row")}` : `All ${counted(ids.length, "row")}`;
  return html`${warnings(map.missingRows)}<${Problem} error=${values.error} retry=${values.reload} />
    <div class="beside map" aria-busy=${isStale}>
      <section class="card" aria-label="Map">
        <${MapCanvas} points=${points} queries=${queries} colours=${colours} only=${only} chosen=${id === undefined ? -1 : chosen}
          onPoint=${setPointed} onPin=${setPinned} />
        <small role="status">${isStale ? "Drawing anew…" : `${sample}. Near points have near vectors. The axes mean nothing.`}
          ${query.queries && !isStale && ` Crosses: ${counted(queries.length / 2, "sampled query", "sampled queries")}.`}</small>
      </section>
      <div class="stack">
        <section class="card point" aria-label="Point" aria-live="polite">
          ${id === undefined
            ? html`<p class="muted">Point at a row to read it, and click to keep it. Drag to move, and scroll to zoom.</p>
                <p class="muted">On the keyboard, the arrows go from point to point, and + and − zoom.</p>`
            : html`<${Point} ...${props} id=${id} tenant=${keys[chosen]} />`}
        </section>
        ${colours.groups.length > 1 && html`<section class="card" aria-label="Colours"><div class="groups">
          ${colours.groups.map(({ name, tone, size }, at) => html`<button type="button" aria-pressed=${only === at} onClick=${() => setOnly(only === at ? -1 : at)}>
            <i style=${{ background: tone }}></i><span>${name}</span><small>${count(size)}</small>
          </button>`)}
        </div></section>`}
      </div>
    </div>`;
}

/** @param {CollectionPage & { id: string, tenant?: string }} props */
function Point({ place, described, query, id, tenant }) {
  const columns = withKey(described, tellingColumns(described).slice(0, 4));
  const loaded = useLoad(async (signal) => {
    await new Promise((done) => setTimeout(done, PAUSE_MS));
    if (!shardKey(described) || tenant !== undefined || !query.filter) return send(place, "get", { ids: [id], key: tenant, columns }, { signal });
    // The map's filter fixes the tenant.
    const parameters = { id: described.types.id === "string" ? id : new JsonText(id) };
    return send(place, "scroll", { filter: `(${query.filter}) and id = {id}`, parameters, columns }, { signal });
  }, [id, tenant]);
  return shown(loaded, ({ rows: [row] }) => {
    if (!row) return html`<p class="muted">This row is gone.</p>`;
    const key = keyOf(described, row);
    return html`<header><h2>Row ${briefId(row.id)}</h2><div class="line">
        <a href=${link("browser", { c: query.c, row: row.id, key })}>Open</a><a href=${link("playground", { c: query.c, id: row.id, key })}>Search by it</a>
      </div></header>
      <dl class="values">${columns.map((name) => html`<dt>${name}</dt><dd>${brief(row[name])}</dd>`)}</dl>`;
  });
}
