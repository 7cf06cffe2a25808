import type { components } from "./openapi.d.ts";

type Schemas = components["schemas"];

/** Schema is a type of the OpenAPI document. */
export type Schema<Name extends keyof Schemas> = Schemas[Name];
