import { isBinary, isError, omittedText } from "@mosaik/primitives/internal";

/** What is stored in place of omitted text. It is empty, so that omitting never makes a field exceed its limit. */
export const placeholder = "";

/**
 * Whether a part of an error's object field may hold a credential, and is not stored.
 *
 * @param json - What JSON makes of `original`, which differs if that has a `toJSON` method.
 * @param keepsText - Whether the field belongs to an error whose plain data is kept. Another error in it is not plain data.
 */
export function isOmitted(original: unknown, json: unknown, keepsText: boolean): boolean {
  if (keepsText) return isError(original);
  return isBinary(original) || (typeof json === "string" && !(original instanceof Date));
}

/** Makes each placeholder in a field of a decoded error throw when it is read, or a handler would take a wrong branch. */
export function guardOmitted(error: Error, field: string): void {
  const value: unknown = Reflect.get(error, field);
  // Loggers read all enumerable fields of an error, and pino also the `message` of each, to see whether it is an error.
  if (value === placeholder) Object.defineProperty(error, field, refusal(field, false));
  else if (Reflect.get(Object(value), "message") === placeholder)
    Object.defineProperty(error, field, { enumerable: false });
  guardInside(value, field);
}

function guardInside(owner: unknown, path: string): void {
  if (typeof owner !== "object" || owner === null) return;
  const parts = Object.entries(owner);
  for (const [key, part] of parts) {
    if (part === placeholder) Object.defineProperty(owner, key, refusal(`${path}.${key}`, true));
    else guardInside(part, `${path}.${key}`);
  }
  if (!parts.some(([, part]) => part === placeholder)) return;
  // The handler can still log the error as JSON.
  const shown = parts.map(([key, part]) => [key, part === placeholder ? omittedText : part]);
  const json = Array.isArray(owner) ? shown.map(([, part]) => part) : Object.fromEntries(shown);
  Object.defineProperty(owner, "toJSON", { value: () => json, enumerable: false });
}

function refusal(path: string, enumerable: boolean): PropertyDescriptor {
  const get = (): never => {
    throw new TypeError(
      `${path} of a step's error is not stored, because text inside an error's fields may be a credential; read it ` +
        "inside the step, and return what the handler needs or put it into a field of a PermanentError",
    );
  };
  return { get, enumerable };
}
