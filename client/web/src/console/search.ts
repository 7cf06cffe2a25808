/** idIn returns the first group of a pattern that matches a link, even after a mail filter has wrapped that in a link of its own. */
function idIn(text: string, pattern: RegExp): string | undefined {
  return pattern.exec(text.replaceAll(/%(?:25)*([2-7][\da-f])/gi, (_, hex: string) => String.fromCharCode(parseInt(hex, 16))))?.[1];
}

/**
 * roomSearch returns what to search rooms for: the ID if the text is a link to a room, and otherwise the text. A link's key or token thus
 * stays out of the request's URL.
 */
export function roomSearch(text: string): string {
  return idIn(text, /\/(?:r|embed|rooms)\/([\w-]*[a-z\d])/i)?.toLowerCase() ?? text.trim();
}

/** userSearch returns what to search users for: the ID if the text is a link to a host's page, and otherwise the text. */
export function userSearch(text: string): string {
  return idIn(text, /\/u\/([\w.:-]+(?=\?u)|[\w.:-]*[a-z\d])/i) ?? text.trim();
}
