// Writes the types of the API's schemas to src/client/core/openapi.d.ts. The file is not committed, so it cannot be stale.
import { readFile, writeFile } from "node:fs/promises";
import generate, { astToString } from "openapi-typescript";

const document = JSON.parse(await readFile(new URL("../../../docs/reference/openapi.json", import.meta.url), "utf8"));
const types = astToString(await generate({ ...document, paths: {}, webhooks: {} }, { silent: true }));
const file = new URL("../src/client/core/openapi.d.ts", import.meta.url);
if (types !== (await readFile(file, "utf8").catch(() => ""))) await writeFile(file, types); // make compares modification times
