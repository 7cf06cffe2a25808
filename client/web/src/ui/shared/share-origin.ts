import { useApp, useStore } from "./hooks.ts";

/** useShareOrigin returns the origin for links that leave this page: the mesh's public name, or else the page's own origin. */
export function useShareOrigin(): string {
  return useStore(useApp().state).door?.publicUrl ?? location.origin;
}
