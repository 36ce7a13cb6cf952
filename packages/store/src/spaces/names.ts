import { checkType } from "@mosaik/primitives";
import type { CollectionRef } from "../engine/operation.ts";

/** The space of everything that names no other. */
export const defaultSpace = "default";

/** The option of everything that can live in a space of its own. */
export interface SpaceOptions {
  /**
   * The key space whose data nodes keep it: up to 32 lower-case letters, digits and hyphens. Give the same name to
   * `createNode` on those data nodes. Default: `"default"`.
   */
  readonly space?: string | undefined;
}

/** Returns the option `space` or its default. @throws `TypeError` or `RangeError` if it cannot be the name of a space. */
export function checkSpace(space: string = defaultSpace): string {
  checkType("space", "a string", space, typeof space === "string");
  if (isSpaceName(space)) return space;
  throw new RangeError(
    `space must have 1 to 32 lower-case letters, digits or hyphens, got "${space}"`,
  );
}

/** Whether a text can be the name of a space. */
export function isSpaceName(text: string): boolean {
  return /^[a-z0-9-]{1,32}$/.test(text);
}

/**
 * A collection named `OWNER#PART` is a companion of `OWNER`, as a consumer group is of its event log. It lives in the
 * space of its owner, and moves with it. No definition has this character in its name.
 */
export const companionSeparator = "#";

/** The name of the owner of a companion. Any other collection is its own owner. */
export function ownerOf(name: string): string {
  const at = name.indexOf(companionSeparator);
  return at < 0 ? name : name.slice(0, at);
}

/** Returns a companion of `owner`. `part` gives its name after the separator, its kind and its codec. */
export function companionOf(
  owner: Pick<CollectionRef, "name" | "space">,
  part: CollectionRef,
): CollectionRef {
  return { ...part, name: owner.name + companionSeparator + part.name, space: owner.space };
}
