/** markField shows an error below the form field with the given name, until the user edits it. It reports whether the field is on the screen. */
export function markField(name: string, words: string): boolean {
  const within = [...document.querySelectorAll("dialog[open]")].at(-1) ?? document;
  const input = [...within.querySelectorAll<HTMLInputElement>(".field [name]")].find((each) => each.name === name);
  const field = input?.closest<HTMLElement>(".field");
  if (!input || !field) return false;
  field.dataset["error"] = words;
  input.setAttribute("aria-invalid", "true");
  const clear = () => {
    delete field.dataset["error"];
    input.removeAttribute("aria-invalid");
  };
  input.addEventListener("input", clear, { once: true });
  input.closest("details")?.setAttribute("open", "");
  input.focus();
  return true;
}
