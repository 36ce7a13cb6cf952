// The rights on a topic. The node at the other end checks them, through its gate.
import type { PeerInfo, PeerRule } from "@mosaik/discovery";
import type { Codec, Digest } from "@mosaik/primitives";
import type { Grant, Right } from "@mosaik/transport";
import { firstWildcard } from "./subjects.ts";

/** Rules for the peers that may use a topic. In a network with `admit` or `grants`, they also need a grant. */
export interface TopicPolicy {
  /** The peers whose messages are accepted. Only they learn which patterns a node subscribes to. Default: all. */
  readonly publish?: PeerRule;
  /** The peers to which messages are sent. Default: all. */
  readonly subscribe?: PeerRule;
}

/** The part of a definition that decides which nodes exchange messages. */
export interface TopicIdentity {
  /** Topics and presence have separate names and separate grants. */
  readonly kind: "topic" | "presence";
  readonly name: string;
  /** The hash of the kind and the name. */
  readonly id: Digest;
  /** Nodes whose codecs have different ids do not exchange messages. */
  readonly codec: Pick<Codec, "id">;
  readonly allow?: TopicPolicy | undefined;
}

/** What a node does with a topic. */
export type TopicRole = keyof TopicPolicy;

/** The grant that covers all subjects which match a pattern: that of the text before its first wildcard. */
export function grantFor({ kind, name }: TopicIdentity, role: TopicRole, pattern: string): Grant {
  const wildcard = firstWildcard(pattern);
  const subjects = wildcard < 0 ? pattern : `${pattern.slice(0, wildcard)}*`;
  return `${role}:${kind}:${name}/${subjects}`;
}

/** The right to publish or subscribe to the subjects of a pattern. */
export function rightTo(topic: TopicIdentity, role: TopicRole, pattern: string): Right<PeerInfo> {
  return { grant: grantFor(topic, role, pattern), rule: topic.allow?.[role] };
}

/** The right to publish or subscribe to at least one subject. Every grant on a topic includes that of the empty subject. */
export function rightToSome(topic: TopicIdentity, role: TopicRole): Right<PeerInfo> {
  return rightTo(topic, role, "");
}
