// Signing in with a password, a key or a token.

import { useAction } from "../lib/load.js";
import { signIn } from "../lib/session.js";
import { html, useLayoutEffect, useRef, useState } from "../lib/view.js";
import { Field, Problem, Switch, warnings } from "../parts/basics.js";
import { formOf } from "../parts/dialog.js";

/** @param {{ hasEnded: boolean }} props */
export function SignIn({ hasEnded }) {
  const [way, setWay] = useState("Password");
  const form = useRef(/** @type {HTMLFormElement | null} */ (null));
  const action = useAction();
  useLayoutEffect(() => {
    document.title = "Sign in · Vicinal";
    form.current?.querySelector("input")?.focus();
  }, [way]);
  /** @param {SubmitEvent & { currentTarget: HTMLFormElement }} event */
  const submit = (event) => {
    event.preventDefault();
    const { text } = formOf(event.currentTarget);
    action.run(() => signIn(way === "Password" ? { user: text("user"), password: text("password") } : { key: text("key").trim() }));
  };
  return html`<form ref=${form} class="card" method="post" onSubmit=${submit}>
    <h1 class="brand"><img src="icon.svg" alt="" width="32" height="32" />Sign in to Vicinal</h1>
    ${hasEnded && html`<p class="muted">Your session has ended.</p>`}
    ${!isSecureContext && warnings(["This connection has no TLS, so others on the network can read your secret."])}
    <${Switch} label="Sign in with" options=${["Password", "Key or token"]} value=${way} onValue=${setWay} />
    ${way === "Password"
      ? html`<${Field} key="user" label="User" name="user" required autocomplete="username" autocapitalize="off" />
          <${Field} key="password" label="Password" name="password" type="password" required autocomplete="current-password" />`
      : html`<${Field} key="key" label="Key or token" name="key" type="password" required hint="A key begins with vk_." />`}
    <${Problem} error=${action.error} />
    <button class="primary" aria-disabled=${action.isBusy}>Sign in</button>
  </form>`;
}
