import { inspect } from "node:util";
import {
  builtInTypeOf,
  invariant,
  isBinary,
  isPlainObject,
  viewBytes,
} from "@mosaik/primitives/internal";
import type { AnyViewDefinition } from "@mosaik/store/internal";
import { show } from "./state-checks.ts";

/** An entry, or the `initial` of a view. */
interface Holder {
  readonly name: string;
}

/** One key of a view on one node. */
interface CheckedEntry extends Holder {
  /** The objects in the last result of `reduce`. */
  objects: ReadonlySet<object>;
}

/** What is known about an object that has been in an entry or in an initial value. */
interface ObjectHistory {
  readonly firstHolder: Holder;
  otherHolder?: Holder;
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
    const view = `the view "${definition.name}"`;
    // `reduce` is not told its key, but it gets the same `info` as `key` did, which no other call gets.
    const keys = new WeakMap<object, string | undefined>();
    return {
      ...definition,
      key: (part: unknown, info: object) => {
        const key = definition.key(part, info);
        keys.set(info, key);
        return key;
      },
      initial: (key: string) => {
        const value = definition.initial(key);
        // Entries get copies, so one that holds any of these objects has taken it from a constant.
        const holder = { name: `\`initial\` of ${view}` };
        walk(value, (object) => this.#historyOf(holder, object).contents);
        return value;
      },
      reduce: (value: unknown, part: unknown, info: object) => {
        const key = keys.get(info);
        invariant(key !== undefined, "a view computes the key of a part before it folds the part");
        let entry = entries.get(key);
        if (entry === undefined) {
          entry = { name: `the entry "${key}" of ${view}`, objects: new Set() };
          entries.set(key, entry);
          this.#entries.push(entry);
        }
        this.#checkUntouched(entry);
        let result = value; // a `reduce` that throws may have changed it, too
        try {
          result = definition.reduce(value, part, info);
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
      if (areIdentical(this.#historyOf(entry, object).contents, contentsOf(object))) continue;
      const message = `${entry.name} holds ${show(object)}, which has changed without an event for that entry. \`reduce\` may change only the value that it is given`;
      this.#fail(new Error(message));
    }
  }

  #checkResult(entry: CheckedEntry, result: unknown): void {
    const objects = walk(result, (object) => this.#observe(entry, object));
    // `reduce` may have changed an object before it dropped it.
    for (const object of entry.objects) if (!objects.has(object)) this.#observe(entry, object);
    entry.objects = objects;
  }

  /** Returns the contents of an object. It fails if the object was both shared and changed, in either order. */
  #observe(entry: CheckedEntry, object: object): readonly unknown[] {
    const contents = contentsOf(object);
    const history = this.#historyOf(entry, object);
    if (entry !== history.firstHolder) history.otherHolder = entry;
    if (!areIdentical(history.contents, contents)) {
      history.hasChanged = true;
      history.contents = contents;
    }
    if (history.hasChanged && history.otherHolder !== undefined) {
      const [first, other] = [history.firstHolder.name, history.otherHolder.name];
      const second = other === first ? "the same entry on another node or in a later fold" : other;
      const message = `\`reduce\` has changed ${show(object)}, which ${first} shares with ${second}. Give each entry its own copy, for example with structuredClone()`;
      this.#fail(new Error(message));
    }
    return contents;
  }

  #historyOf(holder: Holder, object: object): ObjectHistory {
    let history = this.#histories.get(object);
    if (history === undefined) {
      history = { firstHolder: holder, contents: contentsOf(object), hasChanged: false };
      this.#histories.set(object, history);
    }
    return history;
  }
}

/** Returns all objects in a value. `visit` is called once for each, and returns its contents. */
function walk(value: unknown, visit: (object: object) => readonly unknown[]): Set<object> {
  const objects = new Set<object>(isObject(value) ? [value] : []);
  // The loop also visits what it adds.
  for (const object of objects)
    for (const part of visit(object)) if (isObject(part)) objects.add(part);
  return objects;
}

/** What an object contains, one level deep. */
function contentsOf(object: object): readonly unknown[] {
  if (Array.isArray(object)) return [...object];
  if (isPlainObject(object)) return fieldsOf(object);
  if (isBinary(object)) return [...viewBytes(object)];
  // The casts are to the types that the conditions name.
  const type = builtInTypeOf(object);
  if (type === "Set") return [...(object as Set<unknown>)];
  if (type === "Map") return [...(object as Map<unknown, unknown>)].flat();
  // Dates and decimal numbers show their state this way. Their fields may be caches that all instances share.
  const toJson: unknown = Reflect.get(object, "toJSON");
  if (typeof toJson !== "function") return fieldsOf(object);
  return [
    inspect(toJson.call(object), { depth: null, maxArrayLength: null, maxStringLength: null }),
  ];
}

/** The names and values of the fields. A getter is not called, since it may create an object each time. */
function fieldsOf(object: object): unknown[] {
  const fields: unknown[] = [];
  for (const name of Object.keys(object))
    fields.push(name, Object.getOwnPropertyDescriptor(object, name)?.value);
  return fields;
}

function areIdentical(one: readonly unknown[], other: readonly unknown[]): boolean {
  return one.length === other.length && one.every((part, at) => Object.is(part, other[at]));
}

function isObject(value: unknown): value is object {
  return typeof value === "object" && value !== null;
}
