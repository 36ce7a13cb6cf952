import { isRoleTag, isTool, nodeName, withoutHost } from "@mosaik/primitives/internal";

/** Returns a peer's name, or the start of its id if its tags have none. */
export function nameFrom(tags: Iterable<string>, peer: string): string {
  return nodeName(tags, peer) ?? `${peer.slice(0, 8)}…`;
}

/** The tags of a node, and the one among them that it has announced as its role. */
export interface TagsAndRole {
  readonly tags: Iterable<string>;
  readonly role?: string | undefined;
}

/**
 * Returns a node's role, which is the earliest tag that its program gave and that is not of the form `key=value`, or
 * `node` if there is none. If the caller has the tags but no catalog entry, the first such tag in the list counts.
 */
export function roleFrom({ tags, role }: TagsAndRole): string {
  const plain = [...tags].filter(isRoleTag);
  return plain.find((tag) => tag === role) ?? plain[0] ?? "node";
}

/** A name that all runs of a program share: the script in its default name, or else its role. */
export function programNameFrom(node: TagsAndRole): string {
  return nodeName([...node.tags].map(withoutHost), "")?.replace(/\/$/, "") ?? roleFrom(node);
}

/** False for a tool that does not listen, because it cannot be dialled. */
export function isInspectable(entry: {
  readonly tags: Iterable<string>;
  readonly addresses: readonly string[];
}): boolean {
  return !isTool(entry.tags) || entry.addresses.length > 0;
}
