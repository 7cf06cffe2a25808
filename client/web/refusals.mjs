// Checks that the page has a sentence for every error in the OpenAPI document, and for no other.
import { readFile } from "node:fs/promises";
import path from "node:path";
import { readCatalogue } from "./messages.mjs";
import { refusals } from "./src/text/refusals.ts";

/** Returns the problem types that the document's responses list, and the causes that a problem can name. */
function errorsOf(document) {
  const responses = Object.values(document.paths).flatMap((item) => Object.values(item).flatMap((operation) => Object.values(operation.responses ?? {})));
  const types = responses.flatMap(({ description }) => /Types: (.+)\.$/.exec(description)?.[1].split(", ") ?? []);
  return { types: new Set(types), causes: new Set(document.components.schemas.FieldProblem.properties.code.enum) };
}

/** Throws an error that names each difference between the document and src/text/refusals.ts. */
export async function checkRefusals() {
  const document = JSON.parse(await readFile(path.join(import.meta.dirname, "../../docs/reference/openapi.json"), "utf8"));
  const sentences = refusals(await readCatalogue(path.join(import.meta.dirname, "src/text/messages/en.ts")));
  const faults = Object.entries(errorsOf(document)).flatMap(([kind, documented]) => [
    ...[...documented].filter((name) => !sentences[kind][name]).map((name) => `${name} has no sentence`),
    ...[...new Set(Object.keys(sentences[kind])).difference(documented)].map((name) => `${name} is not in the OpenAPI document`),
  ]);
  if (faults.length > 0) throw new Error(`src/text/refusals.ts: ${faults.join("; ")}`);
}
