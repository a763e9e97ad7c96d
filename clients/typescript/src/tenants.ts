// The tenants of a collection with a shard key.

import type { AnswerOf, ReadOptions } from "./channel.js";
import type { Remote } from "./remote.js";
import { readValue } from "./values.js";

/** The most that the server lists at once. */
const PAGE_TENANTS = 16_384;

/** The rows with one value of the shard key. */
export interface Tenant {
  /** It has the type that the column has in a row. */
  key: string | bigint | number;
  rows: number;
  /** An estimate for its vectors and other values. */
  bytes: number;
  shard: string;
}

export async function listTenants(remote: Remote, options: ReadOptions): Promise<Tenant[]> {
  const found: Tenant[] = [];
  const { integers } = remote.channel;
  let after: string | null | undefined;
  do {
    const fields = { limit: PAGE_TENANTS, after };
    const answer: AnswerOf<"tenants"> = await remote.read("tenants", fields, options);
    const type = answer.types.key;
    const isNumber = type !== "string" && type !== "int64";
    for (const it of answer.tenants) {
      const key = isNumber ? Number(it.key) : (readValue(it.key, type, integers) as Tenant["key"]);
      found.push({ ...it, key });
    }
    after = answer.next;
  } while (after != null);
  return found;
}
