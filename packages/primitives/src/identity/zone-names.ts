// A stream or function in a zone is called `ZONE::NAME`. No other name contains the separator, and
// the name of a zone has no colon, so each full name can be read in only one way.
const separator = "::";

/**
 * Checks the name that an application gives to a stream, a function or a zone.
 *
 * @throws `RangeError` if it is empty or too long, or could be mistaken for a name in a zone.
 */
export function checkPlainName(kind: "stream" | "function" | "zone", name: string): void {
  if (name.length === 0 || name.length > 128) {
    throw new RangeError(`a ${kind} name must have 1 to 128 characters, got ${name.length}`);
  }
  const reserved = kind === "zone" ? ":" : separator;
  if (name.includes(reserved)) {
    throw new RangeError(
      `a ${kind} name must not contain "${reserved}", got "${name}": only names in a zone have the form ZONE::NAME`,
    );
  }
}

/**
 * Returns the full name of a stream or function in a zone.
 *
 * @throws `RangeError` if the name is in a zone already.
 */
export function nameInZone(zone: string, name: string): string {
  if (name.includes(separator)) {
    throw new RangeError(`"${name}" is in a zone already: pass the original definition`);
  }
  return `${zone}${separator}${name}`;
}

/** Returns the name with which a stream or function was defined, whether or not it is in a zone. */
export function nameWithoutZone(name: string): string {
  const at = name.indexOf(separator);
  return at < 0 ? name : name.slice(at + separator.length);
}
