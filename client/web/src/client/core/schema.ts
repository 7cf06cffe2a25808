import type { components } from "./openapi.d.ts";

type Schemas = components["schemas"];

/** Schema is a type of the OpenAPI document. The fields in Added are optional, because older nodes do not send them. */
export type Schema<Name extends keyof Schemas, Added extends keyof Schemas[Name] = never> = Omit<Schemas[Name], Added> & Partial<Pick<Schemas[Name], Added>>;
