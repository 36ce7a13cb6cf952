import { fillTemplate } from "@mosaik/primitives/internal";
import { checkGrant, type Grant } from "./grants.ts";

/**
 * A template tag that builds a grant, and checks that each inserted value is one token. A user who is
 * named `*` or `ann.private` then cannot get the rights of others.
 *
 * The template itself names the action and the kind. A dot must stand between a value and a following
 * value or `*`, because a grant for `user.7*` would include `user.70`. In the name of a resource, `:`,
 * `/` and `#` separate as a dot does.
 *
 * @param values - Integers, or strings that are not empty and have no separators, `*`, `>`,
 * whitespace or control characters.
 * @throws `RangeError` if a value is not one token, or the result is not a grant. `TypeError` if a
 * value has another type, or the tag is called as a function.
 * @example
 * ```ts
 * const userId = "ann";
 * export const grants = [
 *   grant`subscribe:topic:inbox/user.${userId}.*`,
 *   grant`write:collection:cart.${userId}`,
 * ];
 * ```
 */
export function grant(
  literals: TemplateStringsArray,
  ...values: readonly (string | number | bigint)[]
): Grant {
  const text = fillTemplate("grant", literals, values, separatorsAfter);
  checkGrant("grant`…`", text);
  return text;
}

/** The characters that have a meaning after the given beginning of a grant. */
function separatorsAfter(beginning: string): readonly string[] {
  if (!/^[^:]*:[^:]*:/.test(beginning)) {
    throw new RangeError(
      'a value in grant`…` cannot choose the action or the kind: begin the template with them, such as "read:collection:"',
    );
  }
  const isInSubject = /^[^:]*:(topic|presence):[^/]*\//.test(beginning);
  // In a name, "/" begins a subject and "#" a consumer group, and applications build prefixes such as `user:7:*`.
  return isInSubject ? ["."] : [".", ":", "/", "#"];
}
