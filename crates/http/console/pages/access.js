// Users, keys and roles, and what each may do.

import { call } from "../lib/api.js";
import { bytes, figure, moment, percent } from "../lib/format.js";
import { useLoad } from "../lib/load.js";
import { covers, isOpen, levelOf, may, RIGHTS } from "../lib/session.js";
import { html } from "../lib/view.js";
import { badge, Card, Head, shown, table } from "../parts/basics.js";
import { ask } from "../parts/dialog.js";
import * as forms from "./access-forms.js";

/** @typedef {import("./access-forms.js").Context} Context */

const ALLOWS = ["search and read", "and change rows", "and change collections", "and everything else"];

/** @param {Page} props */
export function Access({ caller }) {
  const own = caller.caller.startsWith("user:") && html`<button type="button" class="small" onClick=${() => forms.changePassword(caller)}>Change password</button>`;
  return html`<${Head} title="Access" />
    ${isOpen(caller)
      ? html`<div class="notice"><p><b>This server is open.</b> Whoever reaches it may do everything. With the first user or key, which must be an admin, every request needs credentials.</p></div>`
      : html`<${Card} title="You are ${caller.caller}" aside=${own}>${rights(caller.roles, caller.claims)}<//>`}
    ${may(caller, "admin") && html`<${Everybody} caller=${caller} />`}`;
}

/** What some roles allow together, scope by scope. @param {Wire.Role[]} roles @param {Record<string, Wire.FilterValue>} claims */
function rights(roles, claims) {
  const grants = roles.flatMap((role) => role.grants);
  if (grants.length === 0) return html`<p class="muted">No role grants anything.</p>`;
  /** @param {string} scope @param {number} level */
  const verdict = (scope, level) => {
    const fitting = grants.filter((grant) => covers(grant.scope, scope) && levelOf(grant) >= level);
    if (fitting.some(({ rows }) => !rows)) return badge("yes", "good");
    const rules = fitting.map(({ rows = "" }) => {
      const missing = [...rows.matchAll(/\{claim_(\w+)\}/g)].find(([, name]) => !Object.hasOwn(claims, name));
      const filled = rows.replace(/\{claim_(\w+)\}/g, (_, name) => forms.claimText(claims[name] ?? {}));
      return html`<p>${missing ? html`no: the claim ${missing[1]} is missing` : html`${badge("some rows", "warn")} <code>${filled}</code>`}</p>`;
    });
    return rules.length ? rules : html`<span class="muted">no</span>`;
  };
  const scopes = [...new Set(grants.map(({ scope }) => scope))].sort();
  const rows = scopes.map((scope) => [scopeName(scope), ...RIGHTS.map((_, level) => verdict(scope, level))]);
  return html`${table("Rights", ["On", ...RIGHTS.map((right) => `May ${right}`)], rows)}
    <small>${RIGHTS.map((right, level) => `${right}: ${ALLOWS[level]}`).join(" · ")}</small>`;
}

/** @param {string} scope */
const scopeName = (scope) => (scope === "*" ? "everything" : scope);

/** @param {string} label @param {string} name @param {() => void} action */
const button = (label, name, action) => html`<button type="button" class="small" aria-label="${label}: ${name}" onClick=${action}>${label}</button>`;

/** @param {{ caller: Wire.WhoAmIResponse }} props */
function Everybody({ caller }) {
  const lists = useLoad(async (signal) => {
    const options = { signal };
    const all = await Promise.all([call("Access.ListKeys", {}, options), call("Access.ListUsers", {}, options), call("Access.ListRoles", {}, options)]);
    return { ...all[0], ...all[1], ...all[2] };
  }, [], 10_000);
  return shown(lists, ({ keys, users, roles }) => {
    const context = { caller, roles, reload: lists.reload };
    /** @param {string} title @param {string} label @param {() => void} add @param {string[]} heads @param {View[][]} rows */
    const card = (title, label, add, heads, rows) => html`<${Card} title=${title} aside=${html`<button type="button" class="small" onClick=${add}>${label}</button>`}>
      ${rows.length ? table(title, ["Name", ...heads, "#Actions"], rows) : html`<p class="muted">There are no ${title.toLowerCase()}.</p>`}
    <//>`;
    return html`
      ${card("Keys", "New key", () => forms.editKey(context), ["Roles", "Claims", "Limits", "Expires"], keys.map((key) => keyRow(key, context)))}
      ${card("Users", "New user", () => forms.editUser(context), ["Roles", "Claims", "Signs in by"], users.map((user) => userRow(user, context)))}
      ${card("Roles", "Grant a right", () => forms.grant(context), ["Grants"], roles.map((role) => roleRow(role, context)))}`;
  });
}

/** The cells that keys and users share. @param {Wire.Key | Wire.User} holder @param {Context} context */
function holderCells({ name, roles, claims }, context) {
  const held = context.roles.filter((role) => roles.includes(role.name));
  return {
    cells: [html`<b>${name}</b>`, roles.map((role) => badge(role)), html`<code>${forms.claimLines(claims).join(", ")}</code>`],
    showRights: button("Rights", name, () => ask({ title: `What ${name} may do`, body: rights(held, claims) })),
  };
}

/** @param {Wire.Key} key @param {Context} context */
function keyRow(key, context) {
  const { cells, showRights } = holderCells(key, context);
  const { requestsPerS, bytesPerS, cpuShare } = key.limits ?? {};
  const limits = [requestsPerS && `${figure(requestsPerS)} requests/s`, bytesPerS && `${bytes(bytesPerS)}/s`, cpuShare && `${percent(cpuShare)} CPU`];
  const hasExpired = key.expiresUs && Number(key.expiresUs) < Date.now() * 1000;
  return [
    ...cells,
    limits.filter(Boolean).join(", "),
    hasExpired ? badge("expired", "bad") : key.expiresUs ? moment(key.expiresUs) : "never",
    html`<div class="actions">${showRights}${button("Edit", key.name, () => forms.editKey(context, key))}
      ${button("Rotate", key.name, () => forms.rotateKey(context, key.name))}${button("Drop", key.name, () => forms.drop(context, "Key", key.name))}</div>`,
  ];
}

/** @param {Wire.User} user @param {Context} context */
function userRow(user, context) {
  const { cells, showRights } = holderCells(user, context);
  return [
    ...cells,
    [...(user.hasPassword ? ["password"] : []), ...user.certificateNames.map((name) => `certificate ${name}`)].join(", "),
    html`<div class="actions">${showRights}${button("Edit", user.name, () => forms.editUser(context, user))}
      ${button("Drop", user.name, () => forms.drop(context, "User", user.name))}</div>`,
  ];
}

/** @param {Wire.Role} role @param {Context} context */
function roleRow({ name, grants, isBuiltIn, historyScopes }, context) {
  const lines = grants.map((grant) => {
    const told = `${RIGHTS[levelOf(grant)]} on ${scopeName(grant.scope)}`;
    return html`<p class="line"><span>${told}${grant.rows ? html`, where <code>${grant.rows}</code>` : historyScopes.includes(grant.scope) && ", with history"}</span>
      ${!isBuiltIn && button("Revoke", `${told} of ${name}`, () => forms.revoke(context, name, grant))}</p>`;
  });
  return [html`<b>${name}</b>`, lines, isBuiltIn ? html`<small>built in</small>` : button("Drop", name, () => forms.drop(context, "Role", name))];
}
