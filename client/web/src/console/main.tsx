// The operator console at /console. It is a separate page, so listeners load none of it.
import type { JSX } from "preact";
import { render } from "preact";
import { SessionContext, useSessionState } from "./hooks.ts";
import { ConsoleSession } from "./session.ts";
import { Shell } from "./shell.tsx";
import { SignIn } from "./sign-in.tsx";
import { guardTaps } from "../ui/shared/taps.ts";
import { surviveTranslation } from "../ui/shared/translation.ts";

function Console(): JSX.Element {
  const { token } = useSessionState();
  return token === "" ? <SignIn /> : <Shell key={token} />;
}

const session = new ConsoleSession();
session.start();
surviveTranslation();
guardTaps();
const root = document.getElementById("app");
if (root)
  render(
    <SessionContext.Provider value={session}>
      <Console />
    </SessionContext.Provider>,
    root,
  );
