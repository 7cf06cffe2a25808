// The operator console at /console. It is a separate page, so listeners load none of it.
import type { JSX } from "preact";
import { render } from "preact";
import { useEffect } from "preact/hooks";
import { SessionContext, useSessionState } from "./hooks.ts";
import { ConsoleSession } from "./session.ts";
import { Shell } from "./shell.tsx";
import { SignIn } from "./sign-in.tsx";
import { guardComposition } from "../ui/shared/composition.ts";
import { discardDrafts } from "../ui/shared/draft.ts";
import { guardTaps } from "../ui/shared/taps.ts";
import { surviveTranslation } from "../ui/shared/translation.ts";

function Console(): JSX.Element {
  const { token } = useSessionState();
  useEffect(() => discardDrafts, [token]); // the next operator must not see them
  return token === "" ? <SignIn /> : <Shell key={token} />;
}

const session = new ConsoleSession();
session.start();
surviveTranslation();
guardTaps();
guardComposition();
const root = document.getElementById("app");
if (root)
  render(
    <SessionContext.Provider value={session}>
      <Console />
    </SessionContext.Provider>,
    root,
  );
