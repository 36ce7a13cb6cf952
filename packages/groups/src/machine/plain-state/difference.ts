import { equalBytes } from "@mosaik/primitives/internal";
import { Cursor, end, isObject } from "./cursor.ts";
import { LargeMap } from "./large-map.ts";

/**
 * Returns the path of the first difference by value, such as `state.users.get("ann").name`. As in
 * `hashState`, orders of iteration count, and it does not matter which equal objects are shared.
 *
 * @throws `UnsupportedValueError` if it reaches such a value before it finds a difference.
 */
export function findDifference(before: object, after: object): string | undefined {
  const partners = new LargeMap<object, Set<object>>();
  let left: Cursor | string = new Cursor(before, "state");
  let right: Cursor | string = new Cursor(after, "state");
  if (!beginAlike(left, right)) return "state";
  while (typeof left !== "string" && typeof right !== "string") {
    const was = left.next();
    const is = right.next();
    if (was === end && is === end) {
      left = left.parent;
      right = right.parent;
    } else if (isObject(was) && isObject(is)) {
      const compared = partners.get(was) ?? new Set();
      if (compared.has(is)) continue;
      partners.set(was, compared.add(is));
      const parent = left;
      left = new Cursor(was, left);
      right = new Cursor(is, right);
      if (!beginAlike(left, right)) return parent.path();
    } else if (!Object.is(was, is)) {
      // The larger side has the key that was added or deleted.
      return (was === end || right.size > left.size ? right : left).path();
    }
  }
  return undefined;
}

function beginAlike(left: Cursor, right: Cursor): boolean {
  if (left.bytes && right.bytes) return equalBytes(left.bytes, right.bytes);
  return left.kind === right.kind;
}
