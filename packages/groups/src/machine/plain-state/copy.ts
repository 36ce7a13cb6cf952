import { Builder } from "./builder.ts";
import { Cursor, end, hasUnsupportedType, isObject } from "./cursor.ts";
import { LargeMap } from "./large-map.ts";
import { copyIfTree, noTree } from "./tree.ts";
import { integrityLevels, integrityOf, kindOf, UnsupportedValueError } from "./values.ts";

/**
 * Returns what encoding and decoding a value would give.
 *
 * @param instances - What happens to the instances of classes within the value.
 * @throws {@link UnsupportedValueError} with a path that begins with `rootName`.
 */
export function copyPlain<T>(
  value: T,
  rootName: string,
  instances: "refuse" | "share" = "refuse",
): T {
  if (hasUnsupportedType(value)) throw new UnsupportedValueError(rootName, `a ${typeof value}`);
  if (!isObject(value)) return value;
  let cursor: Cursor | string = new Cursor(value, rootName);
  let builder: Builder | undefined = new Builder(cursor.kind, cursor.bytes, undefined);
  const root = builder.target;
  let copies: LargeMap<object, object> | undefined;
  while (builder && typeof cursor !== "string") {
    const item = cursor.next();
    if (item === end) {
      integrityLevels[integrityOf(cursor.source)]?.(builder.target);
      cursor = cursor.parent;
      builder = builder.parent;
    } else if (isObject(item) && (instances === "refuse" || kindOf(item) !== undefined)) {
      copies ??= new LargeMap();
      const known = item === value ? root : copies.get(item);
      if (known) builder.add(known);
      else {
        cursor = new Cursor(item, cursor);
        builder = new Builder(cursor.kind, cursor.bytes, builder);
        copies.set(item, builder.target);
      }
    } else builder.add(item);
  }
  return root as T; // it has the kind and the items of the value
}

/** Like {@link copyPlain}, but faster, because an object that occurs twice may arrive as two objects. */
export function copyAnswer<T>(value: T): T {
  const copy = copyIfTree(value);
  return copy === noTree ? copyPlain(value, "answer") : copy;
}
