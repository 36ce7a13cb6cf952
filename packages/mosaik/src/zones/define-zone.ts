import type { PeerRule } from "@mosaik/discovery";
import { allRules, checkRule } from "@mosaik/discovery/internal";
import type { FunctionPolicy } from "@mosaik/functions";
import {
  checkDefineArguments,
  checkPlainName,
  checkType,
  type OptionNames,
} from "@mosaik/primitives/internal";
import type { StreamPolicy } from "@mosaik/streams";

/** The rules of a zone. Each rule is a function that decides about a peer. */
export interface ZoneRules {
  /** Which nodes are members. Any node can claim any tag, so decide by tickets in production. */
  readonly join: PeerRule;
  /** Which members may produce streams. Default: all members. */
  readonly produce?: PeerRule;
  /** Which members may consume streams. Default: all members. */
  readonly consume?: PeerRule;
  /** Which members may serve functions. Default: all members. */
  readonly serve?: PeerRule;
  /** Which members may call functions. Default: all members. */
  readonly call?: PeerRule;
}

const zoneRules: OptionNames<ZoneRules> = {
  join: true,
  produce: true,
  consume: true,
  serve: true,
  call: true,
};

/** The definition of a zone, which all members import. Create it with {@link defineZone}. */
export interface ZoneDefinition {
  /** The zone's name, which is the prefix of its streams and functions, as in `trading::orders`. */
  readonly name: string;
  /** The rules that were passed to {@link defineZone}. */
  readonly rules: ZoneRules;
}

/**
 * Defines a zone: which nodes are members, and what they may do. This starts nothing. Members
 * import the same definition and pass it to {@link Zones.join}.
 *
 * @throws `RangeError` if the name does not have 1 to 128 characters, or contains a colon.
 * @throws `TypeError` if `join` is missing or a rule is unknown.
 * @example
 * ```ts
 * const Trading = defineZone("trading", {
 *   join: ({ tags }) => tags.has("trading"), // in production: jwtTickets({ issuer, class: "trading" })
 *   produce: ({ tags }) => tags.has("exchange"),
 * });
 * ```
 */
export function defineZone(name: string, rules: ZoneRules): ZoneDefinition {
  checkDefineArguments("defineZone", name, rules, zoneRules);
  for (const [role, rule] of Object.entries(rules)) checkRule(role, rule);
  checkType(
    `\`join\` of the zone "${name}"`,
    "a function",
    rules.join,
    typeof rules.join === "function",
  );
  checkPlainName("zone", name);
  return { name, rules };
}

/**
 * The policy of a stream in a zone. Both ends apply the zone's rules in addition to the stream's
 * rules.
 */
export function streamPolicy(rules: ZoneRules, own: StreamPolicy | undefined): StreamPolicy {
  const { join, produce, consume } = rules;
  const producers = allRules(join, produce, own?.produce) ?? join;
  const consumers = allRules(join, consume, own?.consume) ?? join;
  return {
    ...own,
    produce: producers,
    consume: consumers,
  };
}

/**
 * The policy of a function in a zone. Both ends apply the zone's rules in addition to the
 * function's rules.
 */
export function functionPolicy(rules: ZoneRules, own: FunctionPolicy | undefined): FunctionPolicy {
  const { join, serve, call } = rules;
  return {
    serve: allRules(join, serve, own?.serve) ?? join,
    call: allRules(join, call, own?.call) ?? join,
  };
}
