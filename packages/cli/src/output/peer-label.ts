import { nameFrom } from "@mosaik/operations";
import { shortenId } from "./printer.ts";

/** The names of the peers that this process has met, by id. Ids are unique in all networks. */
const names = new Map<string, string>();

/** Remembers the names of peers for {@link peerLabel}: those from their tags `name=…`. */
export function learnNames(
  peers: Iterable<{ readonly peer: string; readonly tags: Iterable<string> }>,
): void {
  for (const { peer, tags } of peers) {
    const name = nameFrom(tags, peer);
    if (name !== shortenId(peer)) names.set(peer, name);
  }
}

/** The text for a peer in tables and messages: its name, or else the start of its id. */
export function peerLabel(peer: string): string {
  return names.get(peer) ?? shortenId(peer);
}

/** True if a text is the name of a peer, its id or the start of it. */
export function isCalled(
  { peer, tags }: { readonly peer: string; readonly tags: ReadonlySet<string> },
  text: string,
): boolean {
  return peer.startsWith(text) || tags.has(`name=${text}`);
}

/** The text for a writer, of whose id only the first digits are known. */
export function writerLabel(digits: string): string {
  const [peer = digits] = [...names.keys()].filter((id) => id.startsWith(digits));
  return peerLabel(peer);
}
