import { type PeerId, shortId } from "@mosaik/primitives";
import { isTool, nodeName, sanitizeText } from "@mosaik/primitives/internal";
import { peerNamesMax } from "./config.ts";

/** The names of a node and of the peers that it has met, for logs and errors. A name outlives its peer. */
export class PeerNames {
  readonly #names = new Map<string, string>();
  /** Tools are kept apart, so that a command which runs every second does not displace the names of nodes. */
  readonly #tools = new Map<string, string | undefined>();
  #own:
    | { readonly peer: string; readonly name: string | undefined; readonly isTool: boolean }
    | undefined;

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

  /** @internal Notes the name in the tags of a peer. */
  learn(peer: PeerId, tags: Iterable<string>): void {
    const all = [...tags];
    const found = nodeName(all, peer);
    const name = found === undefined ? undefined : sanitizeText(found);
    this.#names.delete(peer);
    this.#tools.delete(peer);
    if (isTool(all)) remember(this.#tools, peer, name);
    else if (name !== undefined) remember(this.#names, peer, name);
  }

  /** @internal Notes that a peer has called itself a tool in its handshake, which comes before its tags. */
  learnTool(peer: PeerId): void {
    if (!this.#tools.has(peer)) remember(this.#tools, peer, undefined);
  }

  /** @internal True if this node or a peer is a command or an inspector, whose coming and going is not worth an event. */
  isTool(id: string): boolean {
    return id === this.#own?.peer ? this.#own.isTool : this.#tools.has(id);
  }

  /** @internal Notes the name of this node, which is never forgotten. */
  learnOwn(peer: PeerId, tags: Iterable<string>): void {
    const all = [...tags];
    this.#own = { peer, name: nodeName(all, peer), isTool: isTool(all) };
  }

  /** @internal Returns the name of a peer if it is known. */
  find(id: string): string | undefined {
    return id === this.#own?.peer ? this.#own.name : (this.#names.get(id) ?? this.#tools.get(id));
  }
}

function remember<Name>(names: Map<string, Name>, peer: string, name: Name): void {
  names.set(peer, name);
  const [oldest] = names.keys();
  if (oldest !== undefined && names.size > peerNamesMax) names.delete(oldest);
}
