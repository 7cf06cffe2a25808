import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import { Brand } from "./brand.tsx";
import { useSession, useSessionState } from "./hooks.ts";
import { Screen } from "./parts.tsx";
import { tokenIn } from "./session.ts";

/** SignIn asks for an operator token. It also offers single sign-on if the node has an identity provider. */
export function SignIn(): JSX.Element {
  const session = useSession();
  const { pending, refusal } = useSessionState();
  const [text, setText] = useState("");
  const [singleSignOn, setSingleSignOn] = useState(false);
  useEffect(() => {
    session.publicApi.door().then(
      (door) => setSingleSignOn(door.signIn),
      () => setSingleSignOn(false),
    );
  }, []);
  const submit = (event: Event) => {
    event.preventDefault();
    if (!pending) void session.signIn(tokenIn(text));
  };
  return (
    <main class="sign-in">
      <Brand />
      <div class="panel">
        <Screen title="Sign in" lead="This console is for the operators of this mesh.">
          {refusal && (
            <p class="notice bad" role="alert">
              {refusal}
            </p>
          )}
          {singleSignOn && (
            <a class="primary" href="/v1/sign-in?return=/console">
              Continue with single sign-on
            </a>
          )}
          <form class="form" onSubmit={submit}>
            <label class="field">
              <span>Operator token</span>
              <input
                type="password"
                required
                autocomplete="off"
                aria-describedby="token-help"
                value={text}
                onInput={(event) => setText(event.currentTarget.value)}
              />
            </label>
            <button type="submit" class={singleSignOn ? "plain" : "primary"} aria-disabled={pending}>
              {pending ? "Signing in…" : "Sign in with the token"}
            </button>
          </form>
          <p id="token-help" class="soft fine">
            To create a token, run this command on a machine that has the signing key: <code class="command">rotunda token --sub NAME --operator</code>
          </p>
        </Screen>
      </div>
    </main>
  );
}
