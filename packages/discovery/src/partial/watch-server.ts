import type { PeerId } from "@mosaik/primitives";
import { equalBytes, OncePerTurn, sample } from "@mosaik/primitives/internal";
import type { ServiceContext } from "@mosaik/transport";
import { decodeEntryIds, type EntryId, encodeEntryIds } from "../catalog/entry.ts";
import type { CatalogStore, ReceivedEntry } from "../catalog/store.ts";
import { syncLimits, watchLimits } from "../config.ts";
import type { PeerEntry } from "../discovery.ts";
import { type WatchLink, type WatchMessage, WatchProtocol } from "../wire.ts";
import { matchesSelectors, selectedPeer } from "./selectors.ts";

/** The callbacks of a {@link WatchServer}. */
export interface WatchServerListener {
  /** True once this node has joined its network. Until then, its catalog is incomplete. */
  hasJoined(): boolean;
  /** A watcher has announced its entry. */
  announced(entry: ReceivedEntry, from: PeerId): void;
  /** A watcher could not reach peers that were at these versions. */
  suspected(ids: readonly EntryId[], by: PeerId): void;
}

/** What a source knows about one node with a partial catalog. */
interface RemoteWatcher {
  readonly link: WatchLink;
  readonly selectors: Set<string>;
  /**
   * The peers whose entries the watcher was sent. If such a peer no longer matches, the watcher
   * still gets the entry that shows this.
   */
  readonly told: Set<PeerId>;
  /** The other sources that the watcher was told about, in case it loses this source. */
  readonly spares: Set<PeerId>;
  /** The peers whose state is sent next. */
  readonly due: Set<PeerId>;
  /** The number of its `watch` messages that are answered once nothing is due. */
  unanswered: number;
  /** The last entry that it announced, which it need not get back. */
  announced: Uint8Array | undefined;
}

/**
 * Acts as the source for nodes with partial catalogs. It sends each of them the entries that it
 * selects and their changes, and feeds their announcements into the gossip.
 *
 * Invariants:
 * 1. A `watch` message is answered only after all entries that it selects have been sent.
 * 2. At most one id per peer is queued for a slow watcher, because only the newest state is sent.
 */
export class WatchServer {
  readonly #context: ServiceContext;
  readonly #store: CatalogStore;
  readonly #listener: WatchServerListener;
  readonly #watchers = new Map<PeerId, RemoteWatcher>();
  readonly #changed = new Set<PeerId>();
  readonly #nextSpread: OncePerTurn;
  readonly #served: Disposable;
  readonly #startedAtMs: number;

  constructor(context: ServiceContext, store: CatalogStore, listener: WatchServerListener) {
    this.#nextSpread = new OncePerTurn(context.clock, () => this.#spread());
    this.#context = context;
    this.#store = store;
    this.#listener = listener;
    this.#startedAtMs = context.clock.monotonic();
    this.#served = context.serve(WatchProtocol, (link) => this.#accept(link));
  }

  /**
   * Handles a peer that has a new entry, even with the same content, or that was removed or
   * restored.
   */
  changed(peer: PeerId): void {
    if (this.#watchers.size === 0) return;
    this.#changed.add(peer);
    this.#nextSpread.schedule();
  }

  /** Sends the pending changes, and closes all links. */
  close(): void {
    this.#served[Symbol.dispose]();
    this.#spread();
    for (const { link } of [...this.#watchers.values()]) link.close("going-away");
  }

  #accept(link: WatchLink): void {
    if (!this.#listener.hasJoined()) return link.close("not-joined");
    this.#watchers.get(link.peer)?.link.close("done");
    const watcher: RemoteWatcher = {
      link,
      selectors: new Set(),
      told: new Set(),
      spares: new Set(),
      due: new Set([this.#context.peer]),
      unanswered: 0,
      announced: undefined,
    };
    this.#addSpares(watcher, this.#store.sources());
    this.#send(watcher);
    if (this.#watchers.size >= watchLimits.watchersMax) return link.close("overloaded");
    this.#watchers.set(link.peer, watcher);
    link.listen({
      message: (message) => this.#receive(watcher, message),
      drained: () => this.#send(watcher),
      closed: () => this.#watchers.delete(link.peer),
    });
  }

  /**
   * Tells a watcher about random other sources until it knows enough, replacing those that are
   * gone.
   */
  #addSpares({ spares, due }: RemoteWatcher, sources: readonly PeerId[]): void {
    for (const peer of spares) if (!sources.includes(peer)) spares.delete(peer);
    const missing = watchLimits.sparesMax - spares.size;
    const others = missing > 0 ? sources.filter((peer) => !spares.has(peer)) : [];
    for (const peer of sample(this.#context.random, others, missing)) {
      spares.add(peer);
      due.add(peer);
    }
  }

  #receive(watcher: RemoteWatcher, message: WatchMessage): void {
    const { link } = watcher;
    switch (message.kind) {
      case "watch":
        return this.#watch(watcher, message.selectors);
      case "unwatch":
        return this.#unwatch(watcher, message.selectors);
      case "entry":
        return this.#announced(watcher, message.entry);
      case "suspect":
        return this.#listener.suspected(decodeEntryIds(message.ids), link.peer);
      case "update":
        return link.close("protocol-violation");
    }
  }

  #watch(watcher: RemoteWatcher, selectors: readonly string[]): void {
    const others = new Set<string>();
    for (const selector of selectors) {
      watcher.selectors.add(selector);
      const peer = selectedPeer(selector);
      if (peer === undefined) others.add(selector);
      else if (this.#store.versionOf(peer) !== undefined) watcher.due.add(peer);
    }
    if (watcher.selectors.size > 2 * watchLimits.selectorsMax) {
      return watcher.link.close("protocol-violation", "too many selectors");
    }
    if (others.size > 0) {
      const { me, peers } = this.#store.catalog;
      for (const entry of [me, ...peers.values()]) {
        if (entry.peer === watcher.link.peer) continue;
        if (matchesSelectors(entry, others)) watcher.due.add(entry.peer);
      }
    }
    watcher.unanswered += 1;
    this.#send(watcher);
  }

  #unwatch({ selectors, told }: RemoteWatcher, ended: readonly string[]): void {
    for (const selector of ended) selectors.delete(selector);
    for (const peer of told) {
      const entry = this.#entryOf(peer);
      if (entry !== undefined && !matchesSelectors(entry, selectors)) told.delete(peer);
    }
  }

  #announced(watcher: RemoteWatcher, bytes: Uint8Array): void {
    const { link } = watcher;
    watcher.announced = Uint8Array.from(bytes);
    for (const ingested of this.#store.ingest([bytes], link.peer)) {
      if (ingested.outcome === "forged") return link.close("forged");
      this.#listener.announced(ingested, link.peer);
    }
    // A newer entry of an earlier run, or of a clone, must be superseded.
    watcher.due.add(link.peer);
    this.#send(watcher);
  }

  #spread(): void {
    const changed = [...this.#changed].map((peer) => ({ peer, entry: this.#entryOf(peer) }));
    this.#changed.clear();
    const sources = changed.some(({ entry }) => !entry?.partial)
      ? this.#store.sources()
      : undefined;
    for (const watcher of [...this.#watchers.values()]) {
      if (sources !== undefined) this.#addSpares(watcher, sources);
      for (const { peer, entry } of changed) {
        const isWanted = entry !== undefined && matchesSelectors(entry, watcher.selectors);
        if (isWanted || watcher.told.has(peer) || peer === watcher.link.peer) watcher.due.add(peer);
      }
      this.#send(watcher);
    }
  }

  #send(watcher: RemoteWatcher): void {
    const { link, due } = watcher;
    while (!link.full && !link.closed && due.size + watcher.unanswered > 0) {
      const { entries, gone } = this.#takeDue(watcher);
      const answered = due.size === 0 ? watcher.unanswered : 0;
      watcher.unanswered -= answered;
      if (entries.length + gone.length + answered === 0) continue;
      const upMs = Math.floor(this.#context.clock.monotonic() - this.#startedAtMs);
      const { repeatMs } = this.#store;
      link.send({ kind: "update", entries, gone: encodeEntryIds(gone), answered, upMs, repeatMs });
    }
  }

  /**
   * Takes as many due peers as fit into a message. Each is sent as its entry or leave message, or
   * otherwise as its last version.
   */
  #takeDue(watcher: RemoteWatcher): { readonly entries: Uint8Array[]; readonly gone: EntryId[] } {
    const { link, due, told, announced } = watcher;
    const entries: Uint8Array[] = [];
    const gone: EntryId[] = [];
    let bytes = 0;
    for (const peer of due) {
      if (bytes > syncLimits.entriesBytes || gone.length === watchLimits.goneMax) break;
      due.delete(peer);
      const [signed, version] = [this.#store.bytesOf(peer), this.#store.versionOf(peer)];
      if (peer === link.peer && (!signed || !announced || equalBytes(signed, announced))) continue;
      if (signed !== undefined) entries.push(signed);
      else if (version !== undefined) gone.push({ peer, version });
      bytes += signed?.byteLength ?? 0;
      const entry = this.#entryOf(peer);
      if (entry !== undefined && matchesSelectors(entry, watcher.selectors)) told.add(peer);
      else if (signed !== undefined) told.delete(peer); // one that is unreachable may still say that it left
    }
    if (gone.length > 0) {
      for (const peer of told) if (this.#store.versionOf(peer) === undefined) told.delete(peer);
    }
    return { entries, gone };
  }

  #entryOf(peer: PeerId): PeerEntry | undefined {
    const { me, peers } = this.#store.catalog;
    return peer === me.peer ? me : peers.get(peer);
  }
}
