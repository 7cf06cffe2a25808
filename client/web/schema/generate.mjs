// Writes the types of the API's schemas and routes to src/client/core/openapi.d.ts. The file is not committed, so it cannot be stale.
import { readFile, writeFile } from "node:fs/promises";
import generate, { astToString } from "openapi-typescript";

const document = JSON.parse(await readFile(new URL("../../../docs/reference/openapi.json", import.meta.url), "utf8"));

/** pathsOf returns the types of an operation's path, without and with a query. */
function pathsOf(path, { parameters = [], security = [] }) {
  const schemes = security.flatMap(Object.keys).map((name) => document.components.securitySchemes[name]);
  const names = [...parameters, ...schemes].filter((parameter) => parameter.in === "query").map(({ name }) => `"${name}"`);
  const plain = path.replaceAll(/\{\w+\}/g, "${Segment}");
  return names.length === 0 ? [`\`${plain}\``] : [`\`${plain}\``, `\`${plain}\${Query<${names.join(" | ")}>}\``];
}

/** routes returns an interface that maps each method to the paths below prefix that accept it. */
function routes(name, prefix) {
  const members = ["get", "post", "put", "patch", "delete"].map((method) => {
    const paths = Object.entries(document.paths).filter(([path, item]) => path.startsWith(prefix) && item[method]);
    const types = paths.flatMap(([path, item]) => pathsOf(path.slice(prefix.length), item[method]));
    return `  ${method.toUpperCase()}: ${types.join(" | ") || "never"};\n`;
  });
  return `export interface ${name} {\n${members.join("")}}\n`;
}

const types = [
  'import type { Query, Segment } from "./calls.ts";\n',
  astToString(await generate({ ...document, paths: {}, webhooks: {} }, { silent: true })),
  routes("Routes", ""),
  routes("RoomRoutes", "/v1/rooms/{room}"),
  routes("OperatorRoutes", "/v1/operator"),
].join("");
const file = new URL("../src/client/core/openapi.d.ts", import.meta.url);
if (types !== (await readFile(file, "utf8").catch(() => ""))) await writeFile(file, types); // make compares modification times
