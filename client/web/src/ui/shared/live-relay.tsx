import type { JSX } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";

const regions = "[role=status], [role=alert], [aria-live=polite]";

/** announced returns the live regions that changes have updated, each with the text that a screen reader would speak. */
function announced(changes: MutationRecord[]): Map<Element, string> {
  const found = new Map<Element, string>();
  for (const { target, addedNodes } of changes) {
    const added = [...addedNodes];
    const region = (target instanceof Element ? target : target.parentElement)?.closest(regions);
    if (region?.hasAttribute("role"))
      found.set(region, region.textContent); // a status or an alert is read as a whole
    else if (region) found.set(region, [found.get(region), ...added.map((node) => node.textContent)].join(" "));
    for (const node of added) {
      const alert = node instanceof Element && (node.matches("[role=alert]") ? node : node.querySelector("[role=alert]"));
      if (alert) found.set(alert, alert.textContent);
    }
  }
  return found;
}

/** LiveRelay repeats, inside a modal dialog, what the live regions outside it announce. The dialog makes those regions inert. */
export function LiveRelay(): JSX.Element {
  const element = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    const relay = element.current!;
    const copies = new WeakMap<Element, Element>();
    const observer = new MutationObserver((changes) => {
      for (const [region, textContent] of announced(changes)) {
        if (region.matches(".live-relay") || relay.closest("dialog")?.contains(region)) continue;
        copies.get(region)?.remove();
        if (textContent.trim() !== "") copies.set(region, relay.appendChild(Object.assign(document.createElement("p"), { textContent })));
      }
    });
    observer.observe(document.body, { subtree: true, childList: true, characterData: true });
    return () => observer.disconnect();
  }, []);
  return <div ref={element} class="hidden live-relay" aria-live="polite" />;
}
