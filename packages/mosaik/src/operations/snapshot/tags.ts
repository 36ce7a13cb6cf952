/** The tags of tools that only observe. They come and go, so they do not count as part of the network. */
const observerTags: readonly string[] = ["inspector", "cli"];

/** Returns the name in a peer's `name=…` tag, if it has one. */
export function givenName(tags: Iterable<string>): string | undefined {
  const prefix = "name=";
  return [...tags].find((tag) => tag.startsWith(prefix) && tag !== prefix)?.slice(prefix.length);
}

/** Returns a peer's name from its `name=…` tag, or the start of its id if it has no such tag. */
export function nameFrom(tags: Iterable<string>, peer: string): string {
  return givenName(tags)?.slice(0, 40) ?? `${peer.slice(0, 8)}…`;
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
