// The collections that the caller can see, and what their declarations allow.

import { call } from "./api.js";
import { may } from "./session.js";

/** Lists the collections of all databases that the caller's grants or the server's stats name.
 * @param {Wire.WhoAmIResponse} caller @param {string} named one more database @param {AbortSignal} [signal]
 * @returns {Promise<Place[]>} */
export async function listCollections(caller, named, signal) {
  const scopes = caller.roles.flatMap((role) => role.grants.map((grant) => grant.scope));
  const databases = new Set(scopes.map((scope) => (scope === "*" ? "default" : scope.split("/")[0])));
  if (may(caller, "read")) databases.add("default").add(named);
  if (may(caller, "manage")) {
    const stats = await call("Admin.Stats", {}, { signal });
    for (const { database } of stats.collections) databases.add(database);
  }
  const lists = [...databases].map(async (database) => {
    const { collections } = await call("Collections.ListCollections", { database }, { signal });
    return collections.map(({ name }) => ({ database, name }));
  });
  return (await Promise.all(lists)).flat();
}

/** @param {string} type */
export const isVector = (type) => /^(vector|multi|sparse)/.test(type);

/** @param {Description} described */
export const textIndexes = (described) => described.texts?.indexes ?? [];

/** The columns whose vectors a model makes. @param {Description} described */
export const embeddedNames = ({ spec }) => spec.vectors.filter(({ embed }) => embed).map(({ name }) => name);

/** @param {Description} described */
export const allColumns = ({ spec, sparse, multi }) => [...spec.columns, ...spec.vectors, ...(sparse?.columns ?? []), ...(multi?.columns ?? [])];

/** The columns that every new row must bring. @param {Description} described */
export const requiredNames = (described) =>
  allColumns(described).filter((of) => !of.nullable && !("default_value" in of && of.default_value) && !("embed" in of && of.embed)).map(({ name }) => name);

/** The names of the dense vector columns, the default one first. @param {Description} described */
export function vectorNames({ spec }) {
  const names = spec.vectors.map(({ name }) => name);
  return [...new Set(spec.default_vector ? [spec.default_vector, ...names] : names)];
}

/** The column that a search must name, if the server would not choose one. @param {Description} described */
export function neededVector(described) {
  const { vectors, default_vector } = described.spec;
  if (vectors.length === 0) return (described.sparse?.columns[0] ?? described.multi?.columns[0])?.name;
  return vectors.length > 1 && !default_vector ? vectors[0].name : undefined;
}

/** Whether a row rule hides the collection's shards, segments and sizes. @param {Description} described */
export const isVeiled = ({ shards }) => shards.length === 0;

/** @param {Description} described */
export const hasVectors = (described) => Object.values(described.types).some(isVector);

/** The column that names the tenants, or "". @param {Description} described */
export const shardKey = ({ scaling }) => scaling?.shard_key ?? "";

/** A row's tenant, as requests and addresses have it. @param {Description} described @param {Record<string, unknown>} [row] */
export function keyOf(described, row) {
  const key = row?.[shardKey(described)];
  return key === undefined ? undefined : String(key);
}

/** Some columns, with the shard key if there is one. @param {Description} described @param {string[]} columns */
export const withKey = (described, columns) => [...new Set([...columns, shardKey(described)])].filter(Boolean);

/** The filter of a tenant's rows. @param {Description} described @param {string} key */
export function tenantFilter(described, key) {
  const column = shardKey(described);
  return `\`${column}\` = ${described.types[column] === "string" ? `'${key.replace(/['\\]/g, "\\$&")}'` : key}`;
}

/** The shards that there will be when all splits are done. @param {Description} described */
export const shardsAfterSplits = ({ spec, shards }) => Math.max(spec.shards, shards.length);
