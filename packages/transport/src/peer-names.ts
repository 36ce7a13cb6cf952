import { nodeName, type PeerId, sanitizeText, shortId } from "@mosaik/primitives";
import { peerNamesMax } from "./config.ts";

/** The names of a node and of the peers that it has met, for logs and errors. A name outlives its peer. */
export class PeerNames {
  readonly #names = new Map<string, string>();
  #own: { readonly peer: string; readonly name: string | undefined } | undefined;

  /** Returns the name of a peer, or the start of its id if no name is known. */
  of(peer: PeerId): string {
    return this.find(peer) ?? shortId(peer);
  }

  /** Replaces the ids in a text by the names that are known. The start of each id stays, because a name proves nothing. */
  inText(text: string): string {
    if (text.length < 64) return text;
    return text.replaceAll(/\b[0-9a-f]{64}\b/g, (id) => {
      const name = this.find(id);
      return name === undefined ? id : `${name} (${id.slice(0, 8)})`;
    });
  }

  /** Notes the name in the tags of a peer. */
  learn(peer: PeerId, tags: Iterable<string>): void {
    const name = nodeName(tags, peer);
    this.#names.delete(peer);
    if (name !== undefined) this.#names.set(peer, sanitizeText(name));
    const [oldest] = this.#names.keys();
    if (oldest !== undefined && this.#names.size > peerNamesMax) this.#names.delete(oldest);
  }

  /** @internal Notes the name of this node, which is never forgotten. */
  learnOwn(peer: PeerId, tags: Iterable<string>): void {
    this.#own = { peer, name: nodeName(tags, peer) };
  }

  /** Returns the name of a peer if it is known. */
  find(id: string): string | undefined {
    return id === this.#own?.peer ? this.#own.name : this.#names.get(id);
  }
}
