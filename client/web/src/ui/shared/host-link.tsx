import type { ComponentChildren, JSX } from "preact";
import type { View } from "../../client/core/view.ts";
import { useApp } from "./hooks.ts";

/**
 * useHostPage reports whether a room should link to its host's page. Only a public room without regions appears there. Users
 * on stage get no link while the room is live or in a sound check, because leaving the screen turns their microphone off.
 */
export function useHostPage({ visibility = "public", regions, state, backstage, participants }: View): boolean {
  const { identity } = useApp().state.value;
  return visibility === "public" && !regions?.length && !((state === "live" || backstage) && participants[identity?.user ?? ""]);
}

/** HostLink links to a host's page without reloading, so that a room keeps playing. */
export function HostLink({ user, class: style, children }: { user: string; class?: string; children: ComponentChildren }): JSX.Element {
  const app = useApp();
  const href = `/u/${user}`;
  const open = (event: MouseEvent) => {
    if (event.metaKey || event.ctrlKey || event.shiftKey) return; // let the browser open a new tab
    event.preventDefault();
    app.go(href);
  };
  return (
    <a class={style ?? "link"} href={href} onClick={open}>
      {children}
    </a>
  );
}
