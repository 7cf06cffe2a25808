/** inert returns an object that accepts any call. It stands in for the browser's audio and DOM classes. */
export function inert(own: object = {}): never {
  const get = (target: object, key: string | symbol): unknown =>
    key in own
      ? Reflect.get(own, key)
      : key === "then"
        ? undefined
        : key === Symbol.toPrimitive
          ? () => 0
          : key === Symbol.iterator
            ? () => [].values()
            : inert(target);
  return new Proxy(function () {}, {
    get: (_, key) => get({}, key),
    set: (_, key, value) => Reflect.set(own, key, value),
    apply: () => inert(),
    construct: () => inert(),
  }) as never;
}
