/** Unlike `instanceof`, this works across realms, as under jest. */
export function tagOf(value: unknown): string {
  return Object.prototype.toString.call(value).slice(8, -1);
}

/** Unlike `isPromise`, this is false for other objects with a `then` method, such as conditions. */
export function isRealPromise(value: unknown): value is Promise<unknown> {
  return tagOf(value) === "Promise";
}
