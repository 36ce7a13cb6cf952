import { isId, nodeName } from "@mosaik/primitives/internal";
import { shortenId } from "./printer.ts";

/** The names of the peers that this process has met, by id. Ids are unique in all networks. */
const names = new Map<string, string>();

/** Remembers the names in peers' tags for {@link peerLabel}. */
export function learnNames(
  peers: Iterable<{ readonly peer: string; readonly tags: Iterable<string> }>,
): void {
  for (const { peer, tags } of peers) {
    const name = nodeName(tags, peer);
    if (name !== undefined) names.set(peer, name);
  }
}

/** The text for a peer in tables and messages: its name, or else the start of its id. */
export function peerLabel(peer: string): string {
  return names.get(peer) ?? shortenId(peer);
}

/** True if a peer has the name, id or id prefix of `--peer`, and all tags of `--with-tag`. */
export function isSelected(
  { peer, tags }: { readonly peer: string; readonly tags: ReadonlySet<string> },
  options: { readonly peer?: string | undefined; readonly withTag?: readonly string[] | undefined },
): boolean {
  const { peer: text = "", withTag = [] } = options;
  // A peer chooses its own name, which could be the id of another peer.
  const isNamed = isId(text)
    ? peer === text
    : peer.startsWith(text) || tags.has(`name=${text}`) || nodeName(tags, peer) === text;
  return isNamed && withTag.every((tag) => tags.has(tag));
}

/** Returns the label of a writer, for which only an id prefix is known. */
export function writerLabel(digits: string): string {
  const [peer = digits] = [...names.keys()].filter((id) => id.startsWith(digits));
  return peerLabel(peer);
}
