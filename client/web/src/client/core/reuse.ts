/**
 * reuse returns a value equal to next in which every part that equals its counterpart in previous is that counterpart.
 * Both values must be JSON data, and neither is modified. Array elements are matched by their `user` field if they have
 * one, and otherwise by index.
 */
export function reuse<T>(previous: unknown, next: T): T {
  if (previous === next || !isObject(previous) || !isObject(next) || Array.isArray(previous) !== Array.isArray(next)) return next;
  const counterpart = (key: string, value: unknown) => {
    if (Array.isArray(previous) && isObject(value) && "user" in value) return previous.find((each) => each?.user === value["user"]);
    return Object.hasOwn(previous, key) ? previous[key] : undefined;
  };
  const entries = Object.entries(next).map(([key, value]) => [key, reuse(counterpart(key, value), value)] as const);
  if (entries.length === Object.keys(previous).length && entries.every(([key, value]) => Object.hasOwn(previous, key) && previous[key] === value))
    return previous as T;
  return (Array.isArray(next) ? entries.map(([, value]) => value) : Object.fromEntries(entries)) as T;
}

function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === "object" && value !== null;
}
