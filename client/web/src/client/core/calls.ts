// The routes of the OpenAPI document as types. A call with an unknown method, path or query parameter does not compile.
import type { OperatorRoutes, RoomRoutes, Routes } from "./openapi.d.ts";

export type { OperatorRoutes, RoomRoutes, Routes };

/** Segment is a value that has been encoded for a path. */
export type Segment = string & { readonly encoded: "segment" };

/** Query is "", or a "?" followed by some of the parameters in Name. */
export type Query<Name> = string & { readonly parameters: Name };

/** Call is the arguments of a request: a method, one of its paths in Table, and Rest. */
export type Call<Table, Rest extends unknown[] = [body?: unknown]> = { [Method in keyof Table]: [method: Method, path: Table[Method], ...Rest] }[keyof Table];

/** segment encodes a value for a path. */
export const segment = encodeURIComponent as (value: string | number) => Segment;

type Value = string | number | boolean | undefined | readonly string[];

/** query encodes parameters. It omits those that are "", 0, false or undefined, and repeats a parameter for each element of an array. */
export function query<Given extends Record<string, Value>>(parameters: Given): Query<keyof Given> {
  const pairs = Object.entries(parameters).flatMap(([name, values]) => [values].flat().flatMap((value) => (value ? [[name, String(value)]] : [])));
  return (pairs.length === 0 ? "" : `?${new URLSearchParams(pairs)}`) as Query<keyof Given>;
}
