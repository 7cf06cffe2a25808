import { fold } from "./search.ts";

/** TranscriptLine is a line of a recording's transcript. Its times are seconds from the start of the file. */
export interface TranscriptLine {
  id: string;
  speaker?: string;
  name?: string;
  text: string;
  from: number;
  until: number;
  machine?: boolean;
  edited?: boolean;
}

/** Transcript is a recording's transcript in one language. lang is missing if there is no transcript. */
export interface Transcript {
  lang?: string;
  languages: string[];
  truncated: boolean;
  lines: TranscriptLine[];
}

const unspaced = String.raw`[\p{scx=Han}\p{scx=Hira}\p{scx=Kana}\p{sc=Thai}]`;
/** ignoredSpace matches the spaces that some recognizers put around the words of languages that are written without any. */
const ignoredSpace = new RegExp(String.raw`(${unspaced})\s+|\s+(?=${unspaced})`, "gu");

/** searchKey returns the form in which a transcript's search compares texts. */
export function searchKey(text: string): string {
  return fold(text.replaceAll(ignoredSpace, "$1"));
}

/** splitMatches splits text at the occurrences of a query, which is a result of searchKey. The parts with odd indexes are the occurrences. */
export function splitMatches(text: string, query: string): string[] {
  if (query === "") return [text];
  let folded = "";
  let offset = 0;
  const offsets: number[] = []; // for each code unit of folded, the offset of its character in text
  const marked = text.replaceAll(ignoredSpace, (match) => match.replaceAll(/\s/g, "\u200b")); // fold ignores this character
  for (const [character] of marked.matchAll(/.\p{M}*|\p{M}+/gsu)) {
    folded += fold(character);
    while (offsets.length < folded.length) offsets.push(offset);
    offset += character.length;
  }
  const parts: string[] = [];
  let done = 0;
  for (let at = folded.indexOf(query); at >= 0; at = folded.indexOf(query, at + query.length)) {
    const start = Math.max(done, offsets[at] ?? 0);
    const end = offsets[at + query.length] ?? text.length;
    parts.push(text.slice(done, start), text.slice(start, end));
    done = end;
  }
  return [...parts, text.slice(done)];
}
