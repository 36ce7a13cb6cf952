import type { Discovery, PeerEntry } from "@mosaik/discovery";
import { type Clock, isMosaikError, type PeerId } from "@mosaik/primitives";
import { clampedDate, Deadline, sleep, waitAtMost } from "@mosaik/primitives/internal";
import {
  type DiagnosticEvent,
  type DiagnosticsClient,
  type DiagnosticsService,
  type NodeHandle,
  NodeSection,
} from "@mosaik/transport";
import { networkWatchLimits } from "./config.ts";
import { accessAfter } from "./snapshot/observed-node.ts";
import { inspectPeer, isTrusted } from "./trust/sources.ts";

/** What `watchNetwork` needs of a node. Every node from `createNode` has it. */
export interface WatchingNode extends Pick<NodeHandle, "peer" | "connections" | "closing"> {
  readonly discovery: Pick<Discovery, "catalog">;
  readonly diagnostics: DiagnosticsService;
}

/** What a tool reads from each peer, and how it learns the outcome. Nothing is called for a peer that was dropped. */
export interface PeerReader {
  /** The read key of the other nodes. */
  readonly readKey: string | undefined;
  /** How many peers are read at the same time. Further peers wait for their turn. */
  readonly nodesAtOnce: number;
  /** How many of their connections are being opened at the same time. */
  readonly openingMax: number;
  /** The time limit for opening a connection, in milliseconds. */
  readonly openTimeoutMs: number;
  /** The pause after a reading, in milliseconds, given the number of failures since a connection was last opened. */
  pauseMs(failures: number): number;
  /** Reads a peer. A reading that follows sections never resolves, and keeps its turn while the connection lasts. */
  read(client: DiagnosticsClient, signal: AbortSignal): Promise<void>;
  /** Called if a new peer has to wait for its first turn. */
  queued(peer: PeerId): void;
  failed(peer: PeerId, error: unknown): void;
  /**
   * Called once for each event of a peer, even across connections. The event's `at` is an estimate on this node's clock.
   * `startedAt` is the start of the process that numbered the event, on the peer's clock, so all readers agree on it.
   */
  event(peer: PeerId, event: DiagnosticEvent, startedAt: number): void;
}

interface WatchedPeer {
  readonly peer: PeerId;
  /** Aborts when the peer is dropped or the watcher pauses. */
  readonly stop: AbortController;
  /** The number of its last event, and the start of the process that numbered it. */
  readonly cursor: { lastEvent: number; startedAt: number };
  client: DiagnosticsClient | undefined;
  isForwarded: boolean;
  /** Its last catalog entry. The catalog may drop a peer that is read through another node. */
  entry: PeerEntry | undefined;
}

/**
 * Keeps reading the diagnostics of a set of peers, for both `watchNetwork` and the inspector. It connects to them,
 * through another node if necessary, lets them take turns, retries after failures and follows their events.
 */
export class PeerWatcher {
  readonly #node: WatchingNode;
  readonly #reader: PeerReader;
  readonly #clock: Clock;
  readonly #watched = new Map<PeerId, WatchedPeer>();
  /** The peers that wait for their turn to be read, the next one first. */
  readonly #waiting = new Set<WatchedPeer>();
  /** The number of peers whose turn it is. */
  #turns = 0;
  #opening = 0;
  readonly #waitingToOpen: (() => void)[] = [];

  constructor(node: WatchingNode, reader: PeerReader) {
    this.#node = node;
    this.#reader = reader;
    this.#clock = node.diagnostics.clock;
  }

  /** The connection to the diagnostics of a peer, if it is open. */
  clientOf(peer: PeerId): DiagnosticsClient | undefined {
    return this.#watched.get(peer)?.client;
  }

  /** True while a peer is read through another node. This node's catalog may drop it meanwhile, as unreachable. */
  isForwarded(peer: PeerId): boolean {
    return this.#watched.get(peer)?.isForwarded === true;
  }

  /** Starts reading those of these peers that are new, and drops all other peers. */
  follow(peers: ReadonlySet<PeerId>): void {
    for (const [peer, watched] of this.#watched) {
      if (peers.has(peer)) continue;
      this.#watched.delete(peer);
      this.#stop(watched);
    }
    for (const peer of peers) {
      const before = this.#watched.get(peer);
      const entry = this.#node.discovery.catalog.value.peers.get(peer) ?? before?.entry;
      if (before !== undefined && !before.stop.signal.aborted) {
        before.entry = entry;
        continue;
      }
      const cursor = before?.cursor ?? { lastEvent: 0, startedAt: 0 };
      const stop = new AbortController();
      const watched = { peer, stop, cursor, client: undefined, isForwarded: false, entry };
      this.#watched.set(peer, watched);
      this.#waiting.add(watched);
      this.#beginTurns();
      if (this.#waiting.has(watched)) this.#reader.queued(peer);
    }
  }

  /** Closes all connections until the next call of {@link follow}, without reporting that as a failure. */
  pause(): void {
    for (const watched of this.#watched.values()) this.#stop(watched);
  }

  #stop(watched: WatchedPeer): void {
    this.#waiting.delete(watched);
    watched.stop.abort();
    disconnect(watched);
  }

  #beginTurns(): void {
    for (const watched of this.#waiting) {
      if (this.#turns >= this.#reader.nodesAtOnce) return;
      this.#waiting.delete(watched);
      this.#turns++;
      void this.#watch(watched).then(() => {
        this.#turns--;
        if (!watched.stop.signal.aborted) this.#waiting.add(watched);
        this.#beginTurns();
      });
    }
  }

  /** Reads a peer until it is dropped, or its turn is over and another peer waits. This node's own turn never ends. */
  async #watch(watched: WatchedPeer): Promise<void> {
    const { peer } = watched;
    const { signal } = watched.stop;
    for (let reads = 1, failures = 0; !signal.aborted; reads++) {
      try {
        if (watched.client === undefined || watched.client.closed) {
          watched.client = await this.#openWithinLimits(watched);
          signal.throwIfAborted();
          failures = 0;
          void this.#followEvents(watched.client, watched);
        }
        await this.#reader.read(watched.client, signal);
      } catch (error) {
        disconnect(watched);
        if (signal.aborted) return;
        failures++;
        if (accessAfterError(error) === "silent") watched.isForwarded = false;
        this.#reader.failed(peer, error);
      }
      const isTurnOver = reads >= networkWatchLimits.readsPerTurn && this.#waiting.size > 0;
      if (isTurnOver && peer !== this.#node.peer) break;
      await sleep(this.#clock, this.#reader.pauseMs(failures), signal).catch(() => {});
    }
    disconnect(watched);
  }

  async #openWithinLimits(watched: WatchedPeer): Promise<DiagnosticsClient> {
    const { signal } = watched.stop;
    while (this.#opening >= this.#reader.openingMax)
      await new Promise<void>((resolve) => this.#waitingToOpen.push(resolve));
    this.#opening++;
    try {
      signal.throwIfAborted();
      using deadline = answerDeadline(this.#clock, this.#reader.openTimeoutMs, signal);
      return await this.#open(watched, deadline.signal);
    } finally {
      this.#opening--;
      this.#waitingToOpen.shift()?.();
    }
  }

  async #open(watched: WatchedPeer, signal: AbortSignal): Promise<DiagnosticsClient> {
    const { peer } = watched;
    const { readKey } = this.#reader;
    const { connections } = this.#node;
    const isConnected = () => peer === this.#node.peer || connections.value.has(peer);
    const direct = inspectPeer(this.#node, peer, { signal, readKey });
    const via = isConnected() ? undefined : this.#forwarder();
    watched.isForwarded = via !== undefined;
    if (via === undefined) return direct;

    await waitAtMost(this.#clock, networkWatchLimits.directMs, Promise.allSettled([direct]));
    watched.isForwarded = !isConnected();
    if (!watched.isForwarded) return direct;
    const forwarded = inspectPeer(this.#node, peer, { signal, readKey, via }, watched.entry);
    // The direct dial may only be slow, so the first client counts, and the other is closed.
    const first = await Promise.any([direct, forwarded]).catch(() => forwarded);
    for (const opening of [direct, forwarded])
      opening.then(
        (client) => client === first || client.close(),
        () => {},
      );
    // A forwarded client allows no action, so it is opened anew once the peer is connected.
    direct.then(
      (client) => client === first || first.close(),
      () => {},
    );
    return first;
  }

  /** A peer that was reached at an address that is not its own, as through a port-forward or a load balancer. */
  #forwarder(): PeerId | undefined {
    const bare = (address: string): string => address.replace(/\/p2p\/\w+$/, "");
    const candidates: PeerId[] = [];
    for (const [peer, { direction, address, isResponsive }] of this.#node.connections.value) {
      const entry = this.#node.discovery.catalog.value.peers.get(peer);
      const announced = entry?.addresses.filter((one) => !entry.learned?.includes(one)).map(bare);
      if (direction === "outbound" && isResponsive && announced?.includes(bare(address)) === false)
        candidates.push(peer);
    }
    return candidates.find((peer) => isTrusted(this.#node, { peer })) ?? candidates[0];
  }

  /** Follows the events of a peer for as long as the connection lasts. It never rejects. */
  async #followEvents(
    client: DiagnosticsClient,
    { peer, cursor, stop: { signal } }: WatchedPeer,
  ): Promise<void> {
    for (let failures = 1; !client.closed && !signal.aborted; failures++) {
      try {
        const askedAt = this.#clock.now();
        const { startedAt, now } = await client.read(NodeSection, { signal });
        // The peer's clock is corrected only by as much as the round trip proves.
        const aheadMs = now - Math.max(askedAt, Math.min(now, this.#clock.now()));
        if (startedAt !== cursor.startedAt) cursor.lastEvent = 0; // A new process counts anew.
        cursor.startedAt = startedAt;
        for await (const event of client.events({ after: cursor.lastEvent, signal })) {
          if (event.kind === "missed" || signal.aborted) continue;
          cursor.lastEvent = event.sequence;
          const at = clampedDate(event.at.getTime() - aheadMs);
          this.#reader.event(peer, { ...event, at }, startedAt);
        }
        return;
      } catch {
        // The peer may only be busy. If the connection has broken, the reading reports that.
        await sleep(this.#clock, this.#reader.pauseMs(failures), signal).catch(() => {});
      }
    }
  }
}

function disconnect(watched: WatchedPeer): void {
  watched.client?.close();
  watched.client = undefined;
}

/** Whether a peer whose reading has failed with this error refuses the reader or does not answer. */
export function accessAfterError(error: unknown): "refused" | "silent" {
  return isMosaikError(error) ? accessAfter(error.code) : "silent";
}

/** The time limit for the answer of a peer. */
export function answerDeadline(clock: Clock, ms: number, signal: AbortSignal): Deadline {
  const reason = () => new DOMException(`no answer in ${ms / 1_000} s`, "TimeoutError");
  return new Deadline(clock, ms, { signal, reason });
}
