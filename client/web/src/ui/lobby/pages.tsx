import type { JSX } from "preact";
import type { Segment } from "../../client/core/calls.ts";
import { useApp, useStore } from "../shared/hooks.ts";
import { HostPage } from "./host-page.tsx";
import { TransferPage } from "../settings/transfer.tsx";

/** OtherPage shows a screen that is neither the lobby nor a room. */
export function OtherPage(): JSX.Element {
  useStore(useApp().state); // it changes with every navigation
  const [, kind, user = ""] = location.pathname.split("/");
  return kind === "u" ? <HostPage key={user} segment={user as Segment} /> : <TransferPage />;
}
