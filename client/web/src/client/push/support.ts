/** Why this page cannot receive notifications. */
export type Obstacle =
  | "disabled" // the operator has turned them off
  | "elsewhere" // the page is not on the mesh's public name
  | "install" // iOS delivers them only to a page on the Home Screen
  | "unsupported"
  | "denied"
  | "ask"; // the user has not decided yet

/** What decides whether a page can receive notifications. */
export interface Conditions {
  enabled: boolean; // by the operator
  origin: string;
  publicUrl: string | undefined;
  secure: boolean;
  iosTab: boolean; // a browser tab on an iPhone or iPad, as opposed to the installed app
  permission: NotificationPermission | undefined; // undefined if the browser has no Web Push
}

/** obstacleOf returns the most fundamental obstacle, so that the user does not remove one in vain. It returns null if there is none. */
export function obstacleOf({ enabled, origin, publicUrl, secure, iosTab, permission }: Conditions): Obstacle | null {
  if (!enabled) return "disabled";
  if (publicUrl !== undefined && new URL(publicUrl).origin !== origin) return "elsewhere";
  if (permission === undefined) return iosTab && secure ? "install" : "unsupported";
  if (permission === "granted") return null;
  return permission === "denied" ? "denied" : "ask";
}
