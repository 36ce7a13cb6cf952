import { nodeName } from "@mosaik/primitives/internal";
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

/** The name of a peer, if this process has met one. */
export function learnedName(peer: string): string | undefined {
  return names.get(peer);
}

/** Returns the label of a writer, for which only an id prefix is known. */
export function writerLabel(digits: string): string {
  const [peer = digits] = [...names.keys()].filter((id) => id.startsWith(digits));
  return peerLabel(peer);
}
