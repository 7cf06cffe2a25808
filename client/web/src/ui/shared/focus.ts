// A browser moves the focus to the top of the page when the focused control is removed or disabled. Users of a keyboard or a screen
// reader then lose their place.

/** A control that has had the focus, and the parts of the page around it, innermost first. */
interface Place {
  control: HTMLElement;
  around: HTMLElement[];
}

const parts = "li, form, section, aside, dialog";

function placeOf(control: HTMLElement): Place {
  const around: HTMLElement[] = [];
  for (let part = control.parentElement?.closest<HTMLElement>(parts); part; part = part.parentElement?.closest<HTMLElement>(parts)) around.push(part);
  return { control, around };
}

/** successor returns the control, or else the nearest part around it. It is never another control, which a second key press would trigger. */
function successor({ control, around }: Place): HTMLElement | undefined {
  return [control, ...around].find((element) => element.isConnected && element.getClientRects().length > 0);
}

/** keepFocus returns a lost focus to where it was, to the control that opened its dialog, or to the heading of a new screen. */
export function keepFocus(): void {
  let last: Place | undefined;
  let opener: Place | undefined; // the last place outside a dialog
  addEventListener("focusin", ({ target }) => {
    if (!(target instanceof HTMLElement)) return;
    last = placeOf(target);
    if (!target.closest("dialog")) opener = last;
  });
  addEventListener("pointerdown", () => (last = undefined), true); // a click on the background gives the focus up
  addEventListener(
    "click",
    ({ target }) => {
      const control = document.activeElement;
      if (control instanceof HTMLElement && control !== document.body && control.contains(target as Node)) last = placeOf(control);
    },
    true,
  );
  new MutationObserver(() => {
    if (!last || document.activeElement !== document.body) return;
    const next = successor(last) ?? (opener && successor(opener)) ?? document.querySelector<HTMLElement>("main h1");
    if (!next || next.matches(":disabled")) return; // wait until the screen has loaded, or the control is enabled again
    if (next.tabIndex < 0) next.tabIndex = -1;
    next.focus({ preventScroll: true });
  }).observe(document.body, { subtree: true, childList: true, attributeFilter: ["disabled", "open"] });
}
