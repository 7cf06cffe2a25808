// The rule for taps in the page, the embed and the console: a tap acts only on what the user had time to see.
import type { Sighting } from "./sighting.ts";
import { isNew, settleMs } from "./sighting.ts";

/** A dialog is a control because a tap on its backdrop closes it. */
const controls = "button, a, summary, label, input, select, [role=slider], dialog";
/** The first of these attributes that a control has is its name. Otherwise, its text is. */
const names = ["aria-label", "aria-labelledby", "title"];
const states = ["disabled", "aria-busy", "aria-pressed", "aria-expanded"];

function sight(control: HTMLElement): Sighting {
  const name = names.map((each) => control.getAttribute(each)).find(Boolean) ?? control.textContent;
  const open = control.matches("[open] > summary");
  const { x, y } = control.getBoundingClientRect();
  const layout: [number, number] = [0, 0];
  for (let box: Element | null = control; box instanceof HTMLElement; box = box.offsetParent) {
    layout[0] += box.offsetLeft;
    layout[1] += box.offsetTop;
  }
  return { meaning: JSON.stringify([name, open, states.map((each) => control.getAttribute(each))]), screen: [x, y], layout };
}

/** watchControls follows the controls on the screen. It returns a function that gives the time of a control's last change. */
function watchControls(): (control: Element) => number {
  const inViewport = new Set<HTMLElement>();
  let seen = new Map<Element, Sighting & { since: number }>();
  let frame = 0;

  /** look records the controls that no dialog covers, and dates their changes at the given time. */
  const look = (at: number) => {
    cancelAnimationFrame(frame);
    frame = 0;
    const top = document.elementFromPoint(0, 0)?.closest("dialog") ?? document;
    const before = seen;
    seen = new Map();
    for (const control of inViewport) {
      if (!top.contains(control)) continue;
      const [was, now] = [before.get(control), sight(control)];
      seen.set(control, { ...now, since: Math.max(was?.since ?? 0, isNew(was, now) ? at : 0) });
    }
  };
  const changed = () => void (frame ||= requestAnimationFrame(() => look(performance.now())));

  // Only the controls in the viewport are measured, because a transcript has thousands.
  const viewport = new IntersectionObserver((entries) => {
    for (const { target, isIntersecting } of entries) inViewport[isIntersecting ? "add" : "delete"](target as HTMLElement);
    changed();
  });
  const observe = (node: Node) => {
    if (!(node instanceof Element)) return;
    if (node.matches(controls)) viewport.observe(node);
    for (const control of node.querySelectorAll(controls)) viewport.observe(control);
  };
  new MutationObserver((changes) => {
    for (const { addedNodes } of changes) addedNodes.forEach(observe);
    changed();
  }).observe(document.body, { subtree: true, childList: true, characterData: true, attributeFilter: [...names, ...states, "class", "hidden", "open"] });
  observe(document.body);
  addEventListener("change", ({ target }) => {
    // Toggling a checkbox changes its meaning, but no attribute.
    if (target instanceof HTMLInputElement && target.type === "checkbox") for (const each of [target, ...target.labels!]) seen.delete(each);
    changed();
  });
  visualViewport?.addEventListener("resize", changed);

  return (control) => {
    look(frame ? performance.now() : 0); // a change that was not observed, such as a late image, has no known time and does not delay the tap
    return seen.get(control)?.since ?? performance.now();
  };
}

/**
 * guardTaps ignores a tap or a mouse click on a control that has appeared, moved or changed its meaning within settleMs. That covers the second
 * half of a double tap, and a change that another user caused. A control that keeps its label but acts on something else needs a new key.
 * A control with the attribute data-instant never waits, and neither does the keyboard.
 */
export function guardTaps(): void {
  const changedAt = watchControls();
  let early = false; // the press that is in progress came too early
  const check = (event: MouseEvent) => {
    if (event.type === "pointerdown") early = false;
    else if (event.detail === 0) return; // a key, a screen reader or a script
    const control = event.target instanceof Element ? event.target.closest(controls) : null;
    if (control && !control.matches("[data-instant=true]")) early ||= event.timeStamp - changedAt(control) < settleMs;
    if (!early) return;
    event.preventDefault();
    event.stopPropagation();
    if (event.type === "click") early = false;
  };
  for (const type of ["pointerdown", "mousedown", "click"] as const) addEventListener(type, check, true);
}
