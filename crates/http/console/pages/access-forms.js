// The questions that change users, keys and roles.

import { call } from "../lib/api.js";
import { isOpen, levelOf, RIGHTS, signIn } from "../lib/session.js";
import { html } from "../lib/view.js";
import { Check, Choice, Code, Field, warnings } from "../parts/basics.js";
import { announce, ask } from "../parts/dialog.js";

/** @typedef {{ caller: Wire.WhoAmIResponse, roles: Wire.Role[], reload: () => void }} Context */
/** @typedef {import("../parts/dialog.js").Form} Form */

const LIMITS = /** @type {const} */ ([["requestsPerS", "Requests a second"], ["bytesPerS", "Bytes a second"], ["cpuShare", "Share of the CPU"]]);
const SPANS = [["3600", "in an hour"], ["86400", "in a day"], ["2592000", "in 30 days"], ["31536000", "in a year"]];

/** A claim's value, as it is typed. @param {Wire.FilterValue} value @returns {string} */
export function claimText({ stringValue, listValue, ...other }) {
  if (listValue) return `[${listValue.values.map(claimText).join(", ")}]`;
  return stringValue === undefined ? String(Object.values(other)[0]) : JSON.stringify(stringValue);
}

/** @param {Record<string, Wire.FilterValue>} claims */
export const claimLines = (claims) => Object.entries(claims).map(([name, value]) => `${name}=${claimText(value)}`).sort();

/** Reads a number, a bool, a list or a text. Quotes make a text of anything. @param {string} text @returns {Wire.FilterValue} */
function claimOf(text) {
  if (/^-?\d+$/.test(text)) return { intValue: text };
  if (/^-?\d+\.\d+$/.test(text)) return { floatValue: Number(text) };
  if (text === "true" || text === "false") return { boolValue: text === "true" };
  if (!/^\[.*\]$/.test(text)) return { stringValue: text.startsWith('"') ? JSON.parse(text) : text };
  const items = text.slice(1, -1).match(/"(?:[^"\\]|\\.)*"|[^,\s][^,]*/g) ?? [];
  return { listValue: { values: items.map((item) => claimOf(item.trim())) } };
}

/** A line that stays as it was shown keeps its value and type. @param {string} text @param {Record<string, Wire.FilterValue>} before */
function claimsOf(text, before = {}) {
  const lines = text.split("\n").filter((line) => line.trim());
  return Object.fromEntries(lines.map((line) => {
    const [, name, value] = /^\s*([^=\s]+)\s*=\s*(.*?)\s*$/s.exec(line) ?? [];
    if (!name) throw new Error(`A claim is written name=value, not ${line}`);
    return [name, Object.hasOwn(before, name) && claimText(before[name]) === value ? before[name] : claimOf(value)];
  }));
}

/** @param {Context} context @param {Wire.Key | Wire.User} [holder] */
function holderFields({ caller, roles }, holder) {
  const held = holder?.roles ?? (isOpen(caller) ? ["admin"] : []);
  return html`${isOpen(caller) && warnings(["From now on, every client needs credentials. This browser signs in with the new ones."])}
    ${!holder && html`<${Field} label="Name" name="name" required />`}
    <fieldset><legend>Roles</legend>
      ${roles.map(({ name }) => html`<${Check} label=${name} name="roles" value=${name} defaultChecked=${held.includes(name)} />`)}
    </fieldset>
    <label class="field"><span>Claims for row rules, one on each line</span>
      <textarea name="claims" class="mono" rows="2" placeholder="tenant=acme" defaultValue=${claimLines(holder?.claims ?? {}).join("\n")}></textarea>
    </label>`;
}

/** @param {Context} context @param {string} done @param {string[]} [doubts] */
function finish({ reload }, done, doubts = []) {
  if (doubts.length) ask({ title: done, body: warnings(doubts) });
  else announce(done);
  reload();
  dispatchEvent(new Event("caller"));
}

/** @param {string} name @param {string} secret @param {string[]} doubts */
function showSecret(name, secret, doubts) {
  const body = html`<p>Copy it now. It is never shown again.</p><${Code} label="The key" text=${secret} />${warnings(doubts)}`;
  ask({ title: `The key ${name}`, body });
}

/** @param {Context} context @param {Wire.Key} [key] none for a new one */
export function editKey(context, key) {
  /** @param {Form} form */
  const run = async ({ text, all }) => {
    const [roles, claims] = [all("roles"), claimsOf(text("claims"), key?.claims)];
    const limits = Object.fromEntries(LIMITS.map(([name]) => [name, Number(text(name))]));
    const lifetimeS = text("lifetime") || undefined;
    if (key) {
      const answer = await call("Access.UpdateKey", { name: key.name, roles: { values: roles }, claims: { values: claims }, limits, lifetimeS });
      return finish(context, "The key is changed.", answer.warnings);
    }
    const answer = await call("Access.CreateKey", { name: text("name"), roles, claims, limits, lifetimeS });
    showSecret(text("name"), answer.secret, answer.warnings);
    if (isOpen(context.caller)) await signIn({ key: answer.secret });
    context.reload();
  };
  const body = html`${holderFields(context, key)}
    <${Choice} label="Expires" name="lifetime" options=${[...(key ? [["", "as before"]] : []), ["0", "never"], ...SPANS]} />
    <div class="line fields">
      ${LIMITS.map(([name, label]) => html`<${Field} label=${label} name=${name} type="number" min="0" step="any" placeholder="no limit" defaultValue=${key?.limits?.[name]} />`)}
    </div>`;
  ask({ title: key ? `Edit the key ${key.name}` : "New key", body, verb: key ? "Save" : "Make key", run });
}

/** @param {Context} context @param {string} name */
export function rotateKey(context, name) {
  ask({
    title: `Rotate the key ${name}?`,
    body: html`<p>It gets a new secret.</p><${Choice} label="The old secret ends" name="overlap" options=${[...SPANS.slice(0, 3), ["0", "now"]]} />`,
    verb: "Rotate key",
    isDangerous: true,
    run: async ({ text }) => {
      const { secret } = await call("Access.RotateKey", { name, overlapS: text("overlap") });
      showSecret(name, secret, []);
      if (context.caller.caller === `key:${name}`) await signIn({ key: secret });
      context.reload();
    },
  });
}

/** @param {string} hint @param {boolean} required */
const passwordFields = (hint, required) => html`
  <${Field} label="New password" name="password" type="password" autocomplete="new-password" hint=${hint} required=${required} />
  <${Field} label="The same again" name="again" type="password" autocomplete="new-password" required=${required} />`;

/** @param {Form} form */
function passwordOf({ text }) {
  if (text("password") !== text("again")) throw new Error("The two passwords differ.");
  return text("password") || undefined;
}

/** @param {Context} context @param {Wire.User} [user] none for a new one */
export function editUser(context, user) {
  /** @param {Form} form */
  const run = async (form) => {
    const [name, password] = [user?.name ?? form.text("name"), passwordOf(form)];
    const [roles, claims] = [form.all("roles"), claimsOf(form.text("claims"), user?.claims)];
    const answer = await (user
      ? call("Access.UpdateUser", { name, roles: { values: roles }, claims: { values: claims }, password })
      : call("Access.CreateUser", { name, roles, claims, password }));
    if (password && isOpen(context.caller)) await signIn({ user: name, password });
    finish(context, user ? "The user is changed." : "The user is made.", answer.warnings);
  };
  const isOwn = user && context.caller.caller === `user:${user.name}`;
  const body = html`${holderFields(context, user)}${!isOwn && passwordFields(user ? "Leave it empty to keep the old one." : "At least 8 bytes.", !user)}`;
  ask({ title: user ? `Edit the user ${user.name}` : "New user", body, verb: user ? "Save" : "Make user", run });
}

/** @param {Wire.WhoAmIResponse} caller */
export function changePassword({ caller }) {
  /** @param {Form} form */
  const run = async (form) => {
    const password = passwordOf(form) ?? "";
    await call("Access.ChangePassword", { password, oldPassword: form.text("old") });
    await signIn({ user: caller.slice("user:".length), password });
    announce("The password is changed.");
  };
  const body = html`<${Field} label="Old password" name="old" type="password" autocomplete="current-password" required />
    ${passwordFields("Your other browsers are signed out.", true)}`;
  ask({ title: "Change your password", body, verb: "Save", run });
}

/** @param {Context} context */
export function grant(context) {
  /** @param {Form} form */
  const run = async ({ text }) => {
    const [role, scope, rows] = [text("role"), text("scope"), text("rows").trim() || undefined];
    const right = /** @type {Wire.Right} */ (text("right"));
    const request = { role, grant: { right, scope, rows }, history: Boolean(text("history")) };
    const send = async () => finish(context, "The right is granted.", (await call("Access.GrantRight", request)).warnings);
    const old = context.roles.find(({ name }) => name === role)?.grants.find((grant) => grant.right === right && grant.scope === scope);
    if (!old?.rows || old.rows === rows) return send();
    const body = html`<p>The role has this right only where <code>${old.rows}</code>. It will have it ${rows ? html`where <code>${rows}</code>` : "on all rows"}.</p>`;
    ask({ title: "Replace the row rule?", body, verb: "Replace rule", isDangerous: true, run: send });
  };
  const body = html`<${Field} label="Role" name="role" required hint="A new name makes a new role." />
    <${Choice} label="Right" name="right" options=${RIGHTS.map((right) => [`RIGHT_${right.toUpperCase()}`, right])} />
    <${Field} label="Scope" name="scope" required placeholder="default/words" hint="*, DATABASE/* or DATABASE/COLLECTION" />
    <${Field} label="Row rule" name="rows" class="mono" placeholder="tenant = {claim_tenant}" hint="For read and write. Without one, all rows." />
    <${Check} label="With history: also replaced and deleted rows" name="history" />`;
  ask({ title: "Grant a right", body, verb: "Grant", run });
}

/** @param {Context} context @param {string} role @param {Wire.Grant} grant */
export function revoke(context, role, grant) {
  const { right, scope } = grant;
  ask({
    title: "Revoke this right?",
    body: html`<p>Whoever has the role <b>${role}</b> loses ${RIGHTS[levelOf(grant)]} on ${scope}, from the next request on.</p>`,
    verb: "Revoke",
    isDangerous: true,
    run: () => call("Access.RevokeRight", { role, right, scope }).then(() => finish(context, "The right is revoked.")),
  });
}

/** @param {Context} context @param {"Key" | "User" | "Role"} kind @param {string} name */
export function drop(context, kind, name) {
  const noun = kind.toLowerCase();
  const effect = kind === "Role" ? "Its grants go with it." : "Its requests are refused from now on.";
  ask({
    title: `Drop the ${noun} ${name}?`,
    body: html`<p>${effect} ${context.caller.caller === `${noun}:${name}` && html`<b>You are signed in with it.</b>`}</p>`,
    verb: `Drop ${noun}`,
    isDangerous: true,
    run: () => call(`Access.Drop${kind}`, { name }).then(() => finish(context, `The ${noun} is dropped.`)),
  });
}
