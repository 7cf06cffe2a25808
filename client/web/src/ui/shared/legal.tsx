import type { JSX } from "preact";
import { text } from "../../text/text.ts";

/** Legal shows the operator's links to terms, privacy notice and contact, which the node lists in the page's head. They open in a new tab, so audio continues. */
export function Legal(): JSX.Element | null {
  const links = [...document.querySelectorAll<HTMLLinkElement>("link[data-legal]")];
  if (links.length === 0) return null;
  return (
    <p class="legal">
      {links.map(({ href, dataset }) => (
        <a key={dataset["legal"]} href={href} target="_blank">
          {text.legal[dataset["legal"] as keyof typeof text.legal]}
        </a>
      ))}
    </p>
  );
}
