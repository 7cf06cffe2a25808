import type { JSX } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";

const regions = "[role=status], [role=alert], [aria-live=polite]";

/** announced returns the live regions that changes have updated, each with the nodes that a screen reader would speak. */
function announced(changes: MutationRecord[]): Map<Element, Node[]> {
  const found = new Map<Element, Node[]>();
  for (const { target, addedNodes } of changes) {
    const region = (target instanceof Element ? target : target.parentElement)?.closest(regions);
    if (region) found.set(region, region.hasAttribute("role") ? [region] : [...(found.get(region) ?? []), ...addedNodes]); // a status or an alert is read whole
    for (const node of addedNodes) {
      const alert = node instanceof Element && (node.matches("[role=alert]") ? node : node.querySelector("[role=alert]"));
      if (alert) found.set(alert, [alert]);
    }
  }
  return found;
}

/** copyText copies a node's text without its controls. Each part keeps its language, and a name stays protected from the browser's translator. */
function copyText(node: Node): Element[] {
  const parent = node.parentElement;
  if (!(node instanceof Text) || !parent) return [...node.childNodes].flatMap(copyText);
  const lang = parent.closest<HTMLElement>("[lang]")?.lang ?? "";
  return [Object.assign(document.createElement("span"), { textContent: node.data, lang, translate: !parent.closest("[translate=no]") })];
}

/** LiveRelay repeats, inside a modal dialog, what the live regions outside it announce. The dialog makes those regions inert. */
export function LiveRelay(): JSX.Element {
  const element = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    const relay = element.current!;
    const copies = new WeakMap<Element, Element>();
    const observer = new MutationObserver((changes) => {
      for (const [region, nodes] of announced(changes)) {
        if (region.matches(".live-relay") || relay.closest("dialog")?.contains(region)) continue;
        copies.get(region)?.remove();
        const copy = document.createElement("p");
        for (const node of nodes) copy.append(...copyText(node), " ");
        if (copy.textContent.trim() !== "") copies.set(region, relay.appendChild(copy));
      }
    });
    observer.observe(document.body, { subtree: true, childList: true, characterData: true });
    return () => observer.disconnect();
  }, []);
  return <div ref={element} class="hidden live-relay" aria-live="polite" />;
}
