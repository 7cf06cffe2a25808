const dialog = document.querySelector("dialog");
/** @type {PagefindUI | undefined} */
let search;

/** Creates a search field whose results come only from the current page's book. */
function createSearch() {
  const { book = "", placeholder = "" } = document.getElementById("site-search")?.dataset ?? {};
  const field = new PagefindUI({ element: "#site-search", showImages: false, showSubResults: true, excerptLength: 16, translations: { placeholder } });
  field.triggerFilters({ book });
  return field;
}

function openSearch() {
  search ??= createSearch();
  dialog?.showModal();
}

document.querySelector("button.search")?.addEventListener("click", openSearch);
addEventListener("keydown", (event) => {
  if (event.key === "Escape") dialog?.close();
  if (event.key !== "/" || dialog?.open) return;
  event.preventDefault();
  openSearch();
});
// A result on the current page only scrolls, which would leave the dialog open.
dialog?.addEventListener("click", ({ target }) => {
  if (target instanceof Element && target.closest("a")) dialog.close();
});

const current = document.querySelector("[aria-current]");
if (current instanceof HTMLElement) current.closest("nav")?.scrollTo(0, current.offsetTop - innerHeight / 2);

if (document.querySelector(".mermaid")) mermaid.initialize({ theme: matchMedia("(prefers-color-scheme: dark)").matches ? "dark" : "neutral" });
