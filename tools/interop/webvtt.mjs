// Parses the WebVTT file on standard input with the W3C's parser, and prints {errors, cues: [{from, until, voice, text}]} as JSON.
import { createRequire } from "node:module";
import { text } from "node:stream/consumers";

const require = createRequire(import.meta.url);
const { WebVTTParser } = require("webvtt-parser");

const { errors, cues } = new WebVTTParser(require("webvtt-parser/html-entities.json")).parse(await text(process.stdin), "subtitles");
const textOf = (node) => (node.type === "text" ? node.value : (node.children ?? []).map(textOf).join(""));
const voiceOf = (cue) => cue.tree.children.find((node) => node.name === "v")?.value ?? "";
console.log(JSON.stringify({
  errors: errors.map(({ line, message }) => `line ${line}: ${message}`),
  cues: cues.map((cue) => ({ from: cue.startTime, until: cue.endTime, voice: voiceOf(cue), text: textOf(cue.tree) })),
}));
