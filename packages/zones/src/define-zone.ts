import { allRules, checkRule, type PeerRule } from "@mosaik/discovery";
import type { FunctionPolicy } from "@mosaik/functions";
import {
  type Codec,
  checkDefineArguments,
  checkType,
  type Digest,
  digest,
  type OptionNames,
} from "@mosaik/primitives";
import type { StreamIdentity, StreamPolicy } from "@mosaik/streams";

/** The rules of a zone. Where one is missing, all members may. */
export interface ZoneRules {
  /** Nodes that are members: they get the keys. By tags or, since any node can claim a tag, by tickets. */
  readonly join: PeerRule;
  /** Members that may produce streams. */
  readonly produce?: PeerRule;
  /** Members that may consume streams. */
  readonly consume?: PeerRule;
  /** Members that may serve functions. */
  readonly serve?: PeerRule;
  /** Members that may call functions. */
  readonly call?: PeerRule;
  /**
   * Nodes that may keep the history of streams. They need not be members: then they get the encrypted items and nothing
   * else. Default: the members that may produce.
   */
  readonly retain?: PeerRule;
}

const zoneRules: OptionNames<ZoneRules> = {
  join: true,
  produce: true,
  consume: true,
  serve: true,
  call: true,
  retain: true,
};

/** A zone: its name and rules, and what it makes of definitions. */
export interface ZoneDefinition {
  readonly name: string;
  /** Hash of the name. */
  readonly id: Digest;
  readonly rules: ZoneRules;
  /** A stream as it is in the zone, for nodes without keys: `history.retain(Trading.encrypted(Orders))`. */
  encrypted<Stream extends StreamIdentity>(
    stream: Stream,
  ): Omit<StreamIdentity, "partitionBy"> & { readonly codec: Pick<Codec, "id"> };
}

/**
 * Defines a zone: which nodes are members, and what they may do. It starts nothing: members import the same
 * definition, and join it.
 *
 * @throws `RangeError` if the name is empty or longer than 128 characters.
 * @example
 * ```ts
 * import { defineZone } from "@mosaik/zones";
 *
 * const Trading = defineZone("trading", {
 *   join: ({ tags }) => tags.has("trading"), // better: jwtTickets({ issuer, class: "trading" })
 *   produce: ({ tags }) => tags.has("exchange"),
 * });
 * console.log(Trading.name); // trading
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
  if (name.length === 0 || name.length > 128) {
    throw new RangeError(`a zone name must have 1 to 128 characters, got ${name.length}`);
  }
  const id = digest("mosaik/zone", name);
  return {
    name,
    id,
    rules,
    encrypted: (stream) => ({
      name: stream.name,
      id: stream.id,
      version: stream.version,
      codec: { id: encryptedCodecId(stream.codec, id) },
      sensitive: true,
      allow: streamPolicy(rules, stream.allow),
    }),
  };
}

/** The id of a codec whose output is encrypted for a zone: other zones, and nodes in none, have another one. */
export function encryptedCodecId({ id }: Pick<Codec, "id">, zone: Digest): string {
  return `${id}+zone/1/${zone.slice(0, 8)}`;
}

/** A stream in a zone: both ends apply the rules of the zone in addition to its own. */
export function streamPolicy(rules: ZoneRules, own: StreamPolicy | undefined): StreamPolicy {
  const { join, produce, consume, retain } = rules;
  const producers = allRules(join, produce, own?.produce) ?? join;
  const consumers = allRules(join, consume, own?.consume) ?? join;
  // A `retain` rule gives the items to peers that may not consume. So where only the zone or only the stream has one,
  // the other one's rule for consumers takes its place: neither can widen what the other allows.
  const keepers =
    (retain ?? own?.retain) &&
    allRules(retain ?? allRules(join, consume), own?.retain ?? own?.consume);
  return {
    ...own,
    produce: producers,
    consume: consumers,
    ...(keepers && { retain: keepers }),
  };
}

/** The same for a function. */
export function functionPolicy(rules: ZoneRules, own: FunctionPolicy | undefined): FunctionPolicy {
  const { join, serve, call } = rules;
  return {
    serve: allRules(join, serve, own?.serve) ?? join,
    call: allRules(join, call, own?.call) ?? join,
  };
}
