// <rotunda-room src="https://…/r/…"> is a custom element that shows the embedded player (node/webserver/embedding) in an
// iframe.
import { isPrivate, placeOf } from "./client/core/place.ts";

class RotundaRoom extends HTMLElement {
  static readonly observedAttributes = ["src", "media-session"];

  attributeChangedCallback(): void {
    const link = new URL(this.getAttribute("src") ?? "", location.href);
    const host = /^(?:\/embed)?\/(u\/[^/]+)/i.exec(link.pathname)?.[1];
    link.pathname = link.pathname.replace(/^\/embed\//i, "/r/"); // the iframe's URL names the same room
    const { room, invitation, token } = placeOf(link.href);
    const path = host ?? room;
    if (path === null) {
      this.replaceChildren(); // not a link to a room or a host
      return;
    }
    const frame = document.createElement("iframe");
    const parameters = new URLSearchParams(isPrivate(path) ? { ...(invitation && { key: invitation }), ...(token && { token }) } : {});
    if ((this.getAttribute("media-session") ?? link.searchParams.get("media-session")) === "false") parameters.set("media-session", "false");
    for (const name of ["lang", "t", "end", "live"]) {
      const value = link.searchParams.get(name);
      if (value !== null) parameters.set(name, value);
    }
    const query = parameters.toString();
    frame.src = `${link.origin}/embed/${path}${query && `?${query}`}`;
    frame.title = this.title || "Live audio room";
    frame.allow = "autoplay; translator";
    frame.style.cssText = "border: 0; inline-size: 100%; max-inline-size: 480px; block-size: 190px";
    this.replaceChildren(frame);
  }
}

// A page loads this script once for each copy of the snippet.
if (!customElements.get("rotunda-room")) customElements.define("rotunda-room", RotundaRoom);
