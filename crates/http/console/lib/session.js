// Signing in and out, and what the caller may do. The server decides; this only hides what it would refuse.

import { hasCode, request } from "./api.js";

/** Each right includes those before it. @type {Right[]} */
export const RIGHTS = ["read", "write", "manage", "admin"];

/** Whether the browser has the cookie of a session. */
export let isSignedIn = false;

/** @returns {Promise<Wire.WhoAmIResponse | null>} null if nobody is signed in */
export async function whoAmI() {
  try {
    const caller = await request("GET", "/v1/session");
    isSignedIn = !isOpen(caller);
    return caller;
  } catch (error) {
    if (hasCode(error, "unauthenticated")) return null;
    throw error;
  }
}

/** Trades a secret for the cookie. @param {{ key: string } | { user: string, password: string }} given */
export async function signIn(given) {
  if ("key" in given && /[^!-~]/.test(given.key)) throw new Error("a key or token has no spaces, and only ASCII");
  const authorization =
    "key" in given
      ? `Bearer ${given.key}`
      : `Basic ${btoa(String.fromCharCode(...new TextEncoder().encode(`${given.user}:${given.password}`)))}`;
  await request("POST", "/v1/session", {}, { headers: { authorization } });
  dispatchEvent(new Event("caller"));
}

export async function signOut() {
  await request("DELETE", "/v1/session");
  dispatchEvent(new Event("caller"));
}

/** @param {Wire.WhoAmIResponse} caller */
export const isOpen = (caller) => caller.caller === "anybody";

/** @param {Wire.Grant} grant */
export const levelOf = (grant) => RIGHTS.findIndex((right) => grant.right === `RIGHT_${right.toUpperCase()}`);

/** Whether a scope includes another. @param {string} wide @param {string} narrow */
export const covers = (wide, narrow) => (wide.endsWith("*") ? narrow.startsWith(wide.slice(0, -1)) : wide === narrow);

/** @param {Wire.WhoAmIResponse} caller @param {Right} right */
export const maySomewhere = (caller, right) => isOpen(caller) || caller.roles.some((role) => role.grants.some((grant) => levelOf(grant) >= RIGHTS.indexOf(right)));

/** Whether the caller has a right on a collection, or else on everything.
 * @param {Wire.WhoAmIResponse} caller @param {Right} right @param {Place} [place] */
export function may(caller, right, place) {
  const scope = place ? `${place.database}/${place.name}` : "*";
  const grants = caller.roles.flatMap((role) => role.grants);
  return isOpen(caller) || grants.some((grant) => levelOf(grant) >= RIGHTS.indexOf(right) && covers(grant.scope, scope));
}
