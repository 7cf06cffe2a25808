/** A second tap within this time and distance was aimed at the same control as the first. */
const repeatMs = 600;
const repeatPx = 30;

/**
 * ignoreSecondTaps keeps a repeated tap or click from pressing a control that the first one has moved under the finger. It applies
 * to the rows of all lists, and to confirmations.
 */
export function ignoreSecondTaps(): void {
  let first: { control: Element; event: MouseEvent } | undefined;
  const check = (event: MouseEvent) => {
    const control = event.detail > 0 && event.target instanceof Element && event.target.closest("button, a"); // a key press has no detail
    if (!control) return;
    const { timeStamp, x, y } = first?.event ?? event;
    const moved = first && first.control !== control && event.timeStamp - timeStamp < repeatMs && Math.hypot(event.x - x, event.y - y) < repeatPx;
    if (!moved || !control.closest("li, button.danger, [data-confirms]")) return void (first = { control, event });
    event.preventDefault();
    event.stopPropagation();
  };
  addEventListener("click", check, true);
}
