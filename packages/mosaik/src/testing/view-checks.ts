import { inspect } from "node:util";
import { builtInTypeOf, isBinary, viewBytes } from "@mosaik/primitives/internal";
import type { AnyViewDefinition } from "@mosaik/store/internal";
import { show } from "./state-checks.ts";

/** One key of a view on one node. */
interface CheckedEntry {
  readonly view: string;
  readonly key: string;
  /** The objects in the last result of `reduce`. */
  objects: ReadonlySet<object>;
}

/** What is known about an object that has been in an entry. */
interface ObjectHistory {
  readonly firstHolder: CheckedEntry;
  otherHolder?: CheckedEntry;
  contents: readonly unknown[];
  hasChanged: boolean;
}

/**
 * Finds a `reduce` that changes an object which another entry holds. It searches the whole entry at every event, which
 * would be too slow for production. It only observes, so the view gives the answers that it would give there.
 */
export class ViewChecks {
  readonly #fail: (error: Error) => void;
  readonly #entries: CheckedEntry[] = [];
  readonly #histories = new WeakMap<object, ObjectHistory>();

  /** @param fail - called for each mistake. It must not throw. */
  constructor(fail: (error: Error) => void) {
    this.#fail = fail;
  }

  /** Returns a definition that gives the same results, and is checked. */
  adapt<Definition extends AnyViewDefinition<unknown>>(definition: Definition): Definition {
    const entries = new Map<string, CheckedEntry>();
    // `reduce` is not told the key, but it runs right after `key`.
    let key = "";
    return {
      ...definition,
      key: (event: unknown, info: unknown) => {
        const result = definition.key(event, info);
        key = result ?? "";
        return result;
      },
      reduce: (value: unknown, event: unknown, info: unknown) => {
        let entry = entries.get(key);
        if (entry === undefined) {
          entry = { view: definition.name, key, objects: new Set() };
          entries.set(key, entry);
          this.#entries.push(entry);
        }
        this.#checkUntouched(entry);
        let result = value; // a `reduce` that throws may have changed it, too
        try {
          result = definition.reduce(value, event, info);
          return result;
        } finally {
          this.#checkResult(entry, result);
        }
      },
    };
  }

  /** Checks that no entry has changed since its last event. */
  finish(): void {
    for (const entry of this.#entries) this.#checkUntouched(entry);
  }

  #checkUntouched(entry: CheckedEntry): void {
    for (const object of entry.objects) {
      if (areIdentical(this.#histories.get(object)?.contents ?? [], contentsOf(object))) continue;
      const message = `${nameOf(entry)} holds ${show(object)}, which has changed without an event for that entry. \`reduce\` may change only the value that it is given`;
      this.#fail(new Error(message));
    }
  }

  #checkResult(entry: CheckedEntry, result: unknown): void {
    const objects = new Set<object>(isObject(result) ? [result] : []);
    // The loop also visits what it adds.
    for (const object of objects)
      for (const part of this.#observe(entry, object)) if (isObject(part)) objects.add(part);
    // `reduce` may have changed an object before it dropped it.
    for (const object of entry.objects) if (!objects.has(object)) this.#observe(entry, object);
    entry.objects = objects;
  }

  /** Returns the contents of an object. It fails if the object was both shared and changed, in either order. */
  #observe(entry: CheckedEntry, object: object): readonly unknown[] {
    const contents = contentsOf(object);
    const history = this.#histories.get(object);
    if (history === undefined) {
      this.#histories.set(object, { firstHolder: entry, contents, hasChanged: false });
      return contents;
    }
    if (entry !== history.firstHolder) history.otherHolder = entry;
    history.hasChanged ||= !areIdentical(history.contents, contents);
    history.contents = contents;
    if (history.hasChanged && history.otherHolder !== undefined) {
      const message = `\`reduce\` has changed ${show(object)}, which ${nameOf(history.firstHolder)} shares with ${nameOf(history.otherHolder)}. Give each entry its own copy, for example with structuredClone()`;
      this.#fail(new Error(message));
    }
    return contents;
  }
}

/** What an object contains, one level deep. */
function contentsOf(object: object): readonly unknown[] {
  if (Array.isArray(object)) return [...object];
  if (isBinary(object)) return [...viewBytes(object)];
  // The casts are to the types that the conditions name.
  const type = builtInTypeOf(object);
  if (type === "Set") return [...(object as Set<unknown>)];
  if (type === "Map") return [...(object as Map<unknown, unknown>)].flat();
  // Dates and decimal numbers show their state this way. Their fields may be caches that all instances share.
  const toJson: unknown = Reflect.get(object, "toJSON");
  if (typeof toJson !== "function") return [...Object.keys(object), ...Object.values(object)];
  return [
    inspect(toJson.call(object), { depth: null, maxArrayLength: null, maxStringLength: null }),
  ];
}

function areIdentical(one: readonly unknown[], other: readonly unknown[]): boolean {
  return one.length === other.length && one.every((part, at) => Object.is(part, other[at]));
}

function isObject(value: unknown): value is object {
  return typeof value === "object" && value !== null;
}

function nameOf({ view, key }: CheckedEntry): string {
  return `the entry "${key}" of the view "${view}"`;
}
