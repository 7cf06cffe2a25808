// start.ts loads this script only in a browser that is older than those of oldest.mjs. The script's element names the language.

/** The warning in each language. The build defines it. */
declare const TOO_OLD: Record<string, string>;

const lang = document.currentScript?.lang ?? "en";
const warning = Object.assign(document.createElement("p"), { className: "notice", lang, dir: "auto", textContent: TOO_OLD[lang] });
warning.setAttribute("role", "alert");
document.body.prepend(warning);

export {};
