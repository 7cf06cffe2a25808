/** ignoreDoubleClicks keeps the second half of a double click from pressing a confirmation that the first half has put in its place. */
export function ignoreDoubleClicks(): void {
  const ignore = (event: MouseEvent) => {
    if (event.detail < 2 || !(event.target instanceof Element) || !event.target.closest("button.danger, [data-confirms]")) return;
    event.preventDefault();
    event.stopPropagation();
  };
  addEventListener("click", ignore, true);
}
