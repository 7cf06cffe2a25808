/** The key code of any key that an input method has handled. Safari reports it after isComposing has become false. */
const inputMethodKey = 229;

/** guardComposition keeps the Escape key that cancels an input method's suggestion from also closing the form around it. */
export function guardComposition(): void {
  const check = (event: KeyboardEvent) => {
    if ((event.key !== "Escape" && event.code !== "Escape") || !(event.isComposing || event.keyCode === inputMethodKey)) return;
    event.preventDefault();
    event.stopPropagation();
  };
  addEventListener("keydown", check, true);
}
