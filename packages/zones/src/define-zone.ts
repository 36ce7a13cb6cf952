import { allRules, checkRule, type PeerRule } from "@mosaik/discovery";
import type { FunctionPolicy } from "@mosaik/functions";
import {
  type Codec,
  checkDefineArguments,
  checkType,
  type Digest,
  digest,
  isPromise,
  type OptionNames,
} from "@mosaik/primitives";
import type { StreamIdentity, StreamPolicy } from "@mosaik/streams";
import type { PeerDecision } from "@mosaik/transport";
import { endOf } from "@mosaik/transport/advanced";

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
   * Nodes outside the zone that may get its streams encrypted, to keep their history. They have no keys. Default: none.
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
  const reads = anyRule(allRules(join, consume) ?? join, retain);
  return {
    produce: allRules(join, produce, own?.produce) ?? join,
    consume: allRules(reads, own?.consume) ?? reads,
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

/** A rule that allows what one of these allows. The second is asked only if the first does not. */
function anyRule(first: PeerRule, second: PeerRule | undefined): PeerRule {
  if (second === undefined) return first;
  return (peer, now) => {
    const choose = (answer: PeerDecision): PeerDecision | PromiseLike<PeerDecision> =>
      (endOf(answer) ?? 0) > now ? answer : second(peer, now);
    const answer = first(peer, now);
    return isPromise(answer) ? answer.then(choose) : choose(answer);
  };
}
