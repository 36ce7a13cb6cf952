/**
 * Lets `instanceof` recognise the objects of a second copy of a class. A definition may come from
 * another copy of mosaik than its node: after a hot reload, or under tsx in a CommonJS project,
 * where `import()` loads a copy of its own.
 */
export function recogniseCopies(type: { readonly prototype: object }, name: string): void {
  const brand = Symbol.for(`mosaik.${name}`);
  Object.defineProperty(type.prototype, brand, { value: true });
  Object.defineProperty(type, Symbol.hasInstance, {
    value: (value: unknown) => typeof value === "object" && value !== null && brand in value,
  });
}
