import { linkOf } from "../../client/core/place.ts";
import { useApp, useStore } from "./hooks.ts";

/** Access holds the credential in a link: an invitation's key, a speaker link's key, or a token. */
type Access = { key?: string; speak?: string; token?: string };

/** useShareOrigin returns the origin for links that are not about a room: the mesh's public name, or else the page's own origin. */
export function useShareOrigin(): string {
  return useStore(useApp().state).door?.publicUrl ?? location.origin;
}

/**
 * useRoomLink returns the function that makes every link to a room or its replay. All of them have one origin, because a browser is a different
 * guest at each: the mesh's public name, or else that of the node where the room was created. Keys are in the fragment, which no node logs.
 */
export function useRoomLink(room: { id: string; origin?: string | undefined }): (access?: Access, query?: string) => string {
  const { door } = useStore(useApp().state);
  const origin = door?.publicUrl ?? door?.origins?.[room.origin ?? ""] ?? location.origin;
  return (access = {}, query = "") => {
    const fragment = Object.entries(access).flatMap(([name, value]) => (value ? [`${name}=${value}`] : []));
    return linkOf(origin, room.id) + query + (fragment.length > 0 ? `#${fragment.join("&")}` : "");
  };
}
