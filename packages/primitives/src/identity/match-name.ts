import { isId } from "./ids.ts";

/** What a person can call something by: a node, a stream, a group or a step. */
export interface NameAndId {
  readonly name: string | undefined;
  /** The id in hexadecimal digits. */
  readonly id: string;
}

/** A name that is shorter than this starts some id by chance, as `db` does. */
const prefixLengthMin = 4;

/**
 * Returns the things that a person can mean by a text: a whole name, or the start of an id, with or without the `#`
 * and the ellipsis that tables print. Several results mean that the text is ambiguous. Names are chosen by peers, so
 * the result must not confer trust.
 */
export function matchName<Thing>(
  things: Iterable<Thing>,
  text: string,
  describe: (thing: Thing) => NameAndId,
): Thing[] {
  const all = [...things].map((thing) => ({ thing, ...describe(thing) }));
  // A terminal without Unicode gets a tilde in place of the ellipsis.
  const digits = text.replace(/^#|[…~]$/g, "").toLowerCase();
  const isNamed = ({ name }: NameAndId): boolean => name === text;
  const hasId = ({ id }: NameAndId): boolean => digits !== "" && id.startsWith(digits);
  // A peer may call itself by the whole id of another, and must not be taken for it.
  if (isId(digits)) return all.filter(hasId).map(({ thing }) => thing);
  const isOnlyName = digits.length < prefixLengthMin && all.some(isNamed);
  return all.filter((one) => isNamed(one) || (!isOnlyName && hasId(one))).map(({ thing }) => thing);
}
