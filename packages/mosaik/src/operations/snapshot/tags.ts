import { nodeName } from "@mosaik/primitives";

/** The tags of tools that only observe. They come and go, so they do not count as part of the network. */
const observerTags: readonly string[] = ["inspector", "cli"];

/** Returns a peer's name, or the start of its id if its tags have none. */
export function nameFrom(tags: Iterable<string>, peer: string): string {
  return nodeName(tags, peer) ?? `${peer.slice(0, 8)}…`;
}

/**
 * Returns a node's role, which is its first tag that is not of the form `key=value`, or `node` if
 * there is none.
 */
export function roleFrom(tags: Iterable<string>): string {
  return [...tags].find((tag) => tag !== "" && !tag.includes("="))?.slice(0, 24) ?? "node";
}

/** Returns true for a tool that only observes: a node tagged `inspector` or `cli`. */
export function isObserver({ tags }: { readonly tags: Iterable<string> }): boolean {
  return [...tags].some((tag) => observerTags.includes(tag));
}

/** False for an observer that does not listen, because it cannot be dialled. */
export function isInspectable(entry: {
  readonly tags: Iterable<string>;
  readonly addresses: readonly string[];
}): boolean {
  return !isObserver(entry) || entry.addresses.length > 0;
}
