import type { ComponentChildren, JSX } from "preact";
import { useApp } from "./hooks.ts";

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
