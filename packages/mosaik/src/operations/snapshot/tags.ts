import { isTool, nodeName } from "@mosaik/primitives/internal";

/** Returns a peer's name, or the start of its id if its tags have none. */
export function nameFrom(tags: Iterable<string>, peer: string): string {
  return nodeName(tags, peer) ?? `${peer.slice(0, 8)}…`;
}

/**
 * Returns a node's role, which is its first tag that is not of the form `key=value`, or `node` if
 * there is none.
 */
export function roleFrom(tags: Iterable<string>): string {
  return [...tags].find((tag) => tag !== "" && !tag.includes("="))?.slice(0, 64) ?? "node";
}

/** False for a tool that does not listen, because it cannot be dialled. */
export function isInspectable(entry: {
  readonly tags: Iterable<string>;
  readonly addresses: readonly string[];
}): boolean {
  return !isTool(entry.tags) || entry.addresses.length > 0;
}
