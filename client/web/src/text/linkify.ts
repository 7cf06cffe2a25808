/** A part of a text. It is a link if it has href. */
export interface TextPart {
  text: string;
  href?: string;
}

/** A URL with a scheme, in any script, or a word in Latin script. Invisible characters end both. */
const candidate = /https?:\/\/[^\s<>"“”«»，。、\p{C}]+|[\p{sc=Latin}\d@][\p{sc=Latin}\d!#-&*+\-./=?@_~]*/giu;
/** An address without a scheme needs "www.", a path or a common top-level domain, so that "Node.js" stays text. */
const bare = /^(www(\.[a-z\d-]+){2,}|([a-z\d-]+\.)+(com|org|net|edu|io|fm|dev|app|blog|social|(co|com|org)\.[a-z]{2}|(?!js\/)[a-z]{2,}(?=\/)))([/?#]|$)/i;

/** trimmed removes the punctuation that follows an address. It keeps a parenthesis that the address has opened. */
function trimmed(word: string): string {
  const unopened = word.endsWith(")") && word.split(")").length > word.split("(").length;
  return unopened || /[.,;:!?'’\]}*…،؛؟।]$/.test(word) ? trimmed(word.slice(0, -1)) : word;
}

function hrefOf(address: string): string | undefined {
  const hasScheme = /^https?:\/\//i.test(address);
  if (!hasScheme && !bare.test(address)) return undefined;
  try {
    const url = new URL(hasScheme ? address : `https://${address}`);
    return url.username || url.password ? undefined : url.href; // "https://bank.example@other.example" hides its host
  } catch {
    return undefined;
  }
}

/** linkify splits a text into web addresses and the text between them. */
export function linkify(source: string): TextPart[] {
  const parts: TextPart[] = [];
  let end = 0;
  for (const { 0: word, index } of source.matchAll(candidate)) {
    const address = trimmed(word);
    const href = hrefOf(address);
    if (!href) continue;
    parts.push({ text: source.slice(end, index) }, { text: address, href });
    end = index + address.length;
  }
  return [...parts, { text: source.slice(end) }];
}
