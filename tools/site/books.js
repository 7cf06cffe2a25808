// The site has two books, each with its own index, navigation and search results.

/** @typedef {{ id: string, name: string, index: string }} Book `index` is the folder whose README lists the book's pages. */

/** @type {Book} */
const manual = { id: "manual", name: "Manual", index: "docs" };
/** @type {Book} */
const guide = { id: "guide", name: "Contributors’ guide", index: "docs/internals" };

export const books = [manual, guide];

/** Returns the book that contains a path. Documents beside the source code belong to the contributors' guide. */
export function bookOf(/** @type {string} */ path) {
  if (/^docs\/(internals|adr)(\/|$)/.test(path)) return guide;
  return /^(\.|CHANGELOG\.md|SECURITY\.md|LICENSE|NOTICE|docs|deploy|examples)(\/|$)/.test(path) ? manual : guide;
}
