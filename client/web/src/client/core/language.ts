// Matches BCP 47 tags in the same way as the nodes do (control/caption).

/** written returns a tag's canonical language and its stated or likely script, such as ["zh", "Hant"] for zh-TW. */
function written(tag: string): [language: string, script?: string | undefined] {
  try {
    if (/^und\b/.test(tag)) return [tag]; // maximize would guess English
    const { language, script } = new Intl.Locale(tag).maximize();
    return [language === "no" ? "nb" : language, script];
  } catch {
    return [tag.split("-")[0] ?? ""];
  }
}

/** sameLanguage reports whether two tags have the same language and script, so that their readers need no translation. */
export const sameLanguage = (a: string, b: string): boolean => written(a).join() === written(b).join();

/**
 * matchLanguage returns the offered tag that best matches wanted, or "". It considers the tags with the same language and script or, if
 * there are none, those with the same language. Among them it prefers the same tag, then a less specific one, and then the first.
 */
export function matchLanguage(offered: readonly string[] | undefined, wanted: string): string {
  const lower = wanted.toLowerCase().split("_").join("-"); // start.ts also runs in browsers without replaceAll
  const related = offered?.filter((tag) => written(tag)[0] === written(lower)[0]) ?? [];
  const same = related.filter((tag) => sameLanguage(tag, lower));
  const pool = same[0] ? same : related;
  return (
    pool
      .filter((tag) => `${lower}-`.startsWith(`${tag.toLowerCase()}-`))
      .sort()
      .pop() ??
    pool[0] ??
    ""
  );
}
