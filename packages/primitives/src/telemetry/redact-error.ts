// HTTP clients and database drivers attach the request to their errors, with its credentials. Redacting by the names of
// fields, as pino can, misses whatever a library calls differently, so we omit all text inside an error's object fields.
import { isBinary } from "../codec/binary.ts";
import { isPlainObject } from "../codec/codec.ts";
import { inspectable, isMosaikError } from "../error.ts";
import { isError } from "../handler-errors.ts";
import type { LogFacts } from "./log.ts";

/** Stands for a value that was left out. */
export const omittedText = "[omitted]";

/**
 * How much of one error is copied: the errors behind it, the objects in their fields, the entries of each object, and
 * the levels of nesting. The rest is omitted. An error can lead to a socket, and from there to most of the process.
 */
const limits = { errors: 64, objects: 256, entries: 100, depth: 8 } as const;

/**
 * Makes a thrown value safe to log. It keeps its class, its shape and its own primitive fields, and so do the errors
 * behind it. Inside its object fields, text and bytes are omitted, unless it is an error of mosaik. Never throws.
 *
 * @returns A copy, or the error itself if it has nothing to omit.
 * @example
 * ```ts
 * import { redactError } from "@mosaik/primitives/internal";
 *
 * const thrown = { message: "no", response: { status: 402, cookie: "id=7" } };
 * console.log(JSON.stringify(redactError(thrown))); // {"message":"no","response":{"status":402,"cookie":"[omitted]"}}
 * ```
 */
export function redactError(thrown: unknown): unknown {
  return isObject(thrown) ? new Redaction().ofThrown(thrown) : thrown;
}

/** Like {@link redactError}, for the `cause` of an error. */
export function redactCause(cause: unknown): unknown {
  return new Redaction().ofCause(cause);
}

/** True for a `cause` that is an object without a message, such as a request. It counts as an object field, and not as an error. */
export function isDataCause(cause: unknown): boolean {
  return isObject(cause) && typeof read(cause, "message") !== "string";
}

/** Redacts the fact `error`, whatever was thrown, and the errors anywhere in the other facts. Never throws. */
export function redactFacts(facts: LogFacts): LogFacts {
  // Most lines have only primitive facts, and most of those are at a level that nobody writes.
  if (!Object.values(facts).some(isObject)) return facts;
  const redacted = Object.entries(facts).map(([name, fact]) => [
    name,
    name === "error" ? redactError(fact) : new Redaction().ofOwnData(fact, 0),
  ]);
  return Object.fromEntries(redacted);
}

/**
 * True for an error of mosaik, or one that a function declares. No library has put a request into those. The name
 * counts too, because a workflow gets a copy of its step's error, without the class.
 */
export function isOwnError(error: object): boolean {
  const name = read(error, "name");
  return isMosaikError(error) || name === "MosaikError" || name === "DeclaredError";
}

/** One pass over an error, within the {@link limits}. */
class Redaction {
  #errorsLeft: number = limits.errors;
  #objectsLeft: number = limits.objects;
  /** The errors that lead to the present one. A cause may be among them. */
  readonly #path = new Set<object>();

  ofThrown(thrown: unknown): unknown {
    if (!isObject(thrown)) return thrown;
    if (this.#path.has(thrown) || this.#errorsLeft-- <= 0) return omittedText;
    this.#path.add(thrown);
    try {
      const value = inspectable(thrown);
      if (isError(value)) return this.#ofError(value);
      if (Array.isArray(thrown))
        return thrown.slice(0, limits.entries).map((each) => this.ofThrown(each));
      if (isOpaque(thrown)) return this.#ofPart(thrown, 0);
      // Some libraries reject with a plain object, such as `{ code, message }`.
      return Object.fromEntries(
        Object.keys(thrown).map((key) => [key, this.#ofField(thrown, key)]),
      );
    } catch {
      return new Error("the thrown value cannot be inspected"); // a proxy whose traps throw
    } finally {
      this.#path.delete(thrown);
    }
  }

  ofCause(cause: unknown): unknown {
    return isDataCause(cause) ? this.#ofPart(cause, 0) : this.ofThrown(cause);
  }

  /** Keeps data that mosaik has put together, apart from the errors in it. */
  ofOwnData(value: unknown, depth: number): unknown {
    if (!isObject(value)) return value;
    try {
      if (isError(value)) return this.ofThrown(value);
      if (!Array.isArray(value) && !isPlainObject(value)) return value;
      if (depth >= limits.depth || this.#objectsLeft-- <= 0) return omittedText;
      const parts = Object.entries(value);
      const kept = parts.map(([key, part]) => [key, this.ofOwnData(part, depth + 1)] as const);
      if (kept.every(([, part], at) => Object.is(part, parts[at]?.[1]))) return value;
      return Array.isArray(value) ? kept.map(([, part]) => part) : Object.fromEntries(kept);
    } catch {
      return omittedText; // a proxy or a getter that throws
    }
  }

  #ofError(error: Error): Error {
    const fields = [...fieldsOf(error)].map(([key, enumerable]) => {
      const original = read(error, key);
      return { key, enumerable, original, value: this.#ofField(error, key, original) };
    });
    if (fields.every(({ original, value }) => Object.is(original, value))) return error;
    // Only an object from this constructor is printed as an error.
    const copy: Error = Object.setPrototypeOf(new Error(), Object.getPrototypeOf(error));
    for (const { key, enumerable, value } of fields) define(copy, key, value, enumerable);
    // These methods of its class may need private fields, or the parts that are omitted.
    if (throws(() => String(copy))) define(copy, "toString", Error.prototype.toString, false);
    if (throws(() => JSON.stringify(copy))) define(copy, "toJSON", undefined, false);
    return copy;
  }

  #ofField(error: object, key: PropertyKey, value: unknown = read(error, key)): unknown {
    if (key === "cause") return this.ofCause(value);
    if (typeof value === "function") return omittedText;
    if (!isObject(value)) return value;
    return isOwnError(error) ? this.ofOwnData(value, 0) : this.#ofPart(value, 0);
  }

  /** Copies a value inside an object field of an error. */
  #ofPart(value: unknown, depth: number): unknown {
    if (typeof value === "string" || typeof value === "function") return omittedText;
    if (!isObject(value)) return value;
    try {
      if (isError(value)) return this.ofThrown(value);
      if (value instanceof Date) return value;
      if (isOpaque(value) || depth >= limits.depth || this.#objectsLeft-- <= 0) return omittedText;
      if (Array.isArray(value))
        return value.slice(0, limits.entries).map((each) => this.#ofPart(each, depth + 1));
      // Of an instance we copy one level. Below that even keys are secret: an HTTPS agent names its sockets after its
      // private key.
      const innerDepth = isPlainObject(value) ? depth + 1 : limits.depth;
      const entries: [string, unknown][] = [];
      // This loop also finds inherited getters, such as the `status` of a `Response`.
      for (const key in value) {
        if (entries.length === limits.entries) break;
        const part = read(value, key);
        if (typeof part !== "function") entries.push([key, this.#ofPart(part, innerDepth)]);
      }
      return Object.fromEntries(entries);
    } catch {
      return omittedText; // a proxy whose traps throw
    }
  }
}

/** The keys of an error's fields and of its class's getters, which would not work on a copy, and whether each is enumerable. */
function fieldsOf(error: Error): Map<PropertyKey, boolean> {
  const fields = new Map<PropertyKey, boolean>();
  for (let at: object | null = error; at !== null; at = Object.getPrototypeOf(at)) {
    for (const key of Reflect.ownKeys(at)) {
      const { get, enumerable = false } = Object.getOwnPropertyDescriptor(at, key) ?? {};
      const isField = at === error || (get !== undefined && key !== "__proto__");
      if (isField && !fields.has(key)) fields.set(key, enumerable);
    }
  }
  // The copy must not show the stack of its own creation.
  return fields.set("stack", false);
}

function isObject(value: unknown): value is object {
  return typeof value === "object" && value !== null;
}

/** True if the contents of an object are not in its fields. */
function isOpaque(value: object): boolean {
  return isBinary(value) || value instanceof Date || value instanceof Map || value instanceof Set;
}

function read(owner: object, key: PropertyKey): unknown {
  try {
    return Reflect.get(owner, key);
  } catch {
    return omittedText;
  }
}

function define(owner: object, key: PropertyKey, value: unknown, enumerable: boolean): void {
  Object.defineProperty(owner, key, { value, enumerable, configurable: true, writable: true });
}

function throws(run: () => unknown): boolean {
  try {
    run();
    return false;
  } catch {
    return true;
  }
}
