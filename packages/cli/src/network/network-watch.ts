import {
  accessAfter,
  assessNetwork,
  type NetworkHealth,
  type ObservedEvent,
  type ObservedNode,
} from "@mosaik/operations";
import { type Clock, isMosaikError, MosaikError, onAbort, type PeerId } from "@mosaik/primitives";
import { systemClock } from "@mosaik/primitives/system";
import { type DiagnosticsClient, NodeSection } from "@mosaik/transport/diagnostics";
import { emptyReport, type NodeReport, readReport } from "./inspect.ts";
import type { CliNode } from "./join.ts";

/** A node that does not answer in this time is shown as silent, ms. */
const patienceMs = 5_000;
/** Time between reports of a node, and the least time for a rate, ms. */
const everyMsDefault = 1_000;
const rateMs = 2_000;
/** Sections of a node may be as old as this, ms. */
const freshMs = 500;
/** Events are kept for this long, ms: longer than any check looks back. */
const eventsMs = 120_000;
/** The longest wait for a possible problem to be sure, ms, and the time between two looks at it. */
const doubtMs = 3_000;
const lookMs = 200;
/** Most nodes whose diagnostics are read. Of the others, the verdict has only what the catalog knows. */
const nodesMax = 64;

/** Options of a {@link NetworkWatch}. */
export interface NetworkWatchInit {
  /** The read key of the nodes. Default: that of the invite, or none. */
  readonly key?: string | undefined;
  /** Time between two reports of a node, ms. Default: 1,000. */
  readonly everyMs?: number | undefined;
  readonly clock?: Clock;
}

/** The node of the reader. */
export type WatchingNode = Pick<CliNode, "peer" | "connections" | "discovery" | "diagnostics">;

interface WatchedNode {
  readonly stop: AbortController;
  /** False while the limit of nodes is reached. */
  isRead: boolean;
  access: ObservedNode["access"];
  failure: string | undefined;
  report: NodeReport;
  /** An earlier report, for rates. */
  before: NodeReport | undefined;
  /** Its tags and offers in the catalog. */
  entry: Pick<ObservedNode, "tags" | "offers"> | undefined;
  /** The time at which it left the catalog. */
  goneAt: number;
  /** The number of its last event, and the start of the process that numbered it. */
  lastEvent: number;
  startedAt: number;
}

/**
 * A reader that keeps looking: has the newest reports of this node and of all others in its catalog,
 * and assesses them. A node that does not answer delays no other.
 */
export class NetworkWatch implements Disposable {
  readonly #node: WatchingNode;
  readonly #key: string | undefined;
  readonly #everyMs: number;
  readonly #clock: Clock;
  readonly #watched = new Map<PeerId, WatchedNode>();
  readonly #following: readonly Disposable[];
  #events: ObservedEvent[] = [];
  #health: NetworkHealth | undefined;

  constructor(node: WatchingNode, init: NetworkWatchInit) {
    this.#node = node;
    this.#key = init.key;
    this.#everyMs = init.everyMs ?? everyMsDefault;
    this.#clock = init.clock ?? systemClock;
    const follow = (): void => this.#follow();
    this.#following = [node.discovery.catalog, node.connections].map((it) => it.subscribe(follow));
    this.#follow();
  }

  /** The newest reports, that of this node first. Those of nodes that did not answer are empty. */
  get reports(): readonly NodeReport[] {
    return [...this.#watched.values()].map(({ report }) => report);
  }

  /** Assesses the network as it is now. Call it regularly: it remembers the calls before. */
  assess(): NetworkHealth {
    const at = this.#clock.now();
    this.#events = this.#events.filter((event) => event.at > at - eventsMs);
    this.#forget();
    const { me, peers } = this.#node.discovery.catalog.value;
    const nodes = [...this.#watched].map(([peer, watched]): ObservedNode => {
      const { access, failure, report, before } = watched;
      const entry = peer === this.#node.peer ? me : peers.get(peer);
      if (entry !== undefined) {
        const offers = [...entry.offers].map(([kind, ids]) => [kind, [...ids]]);
        watched.entry = { tags: [...entry.tags], offers: Object.fromEntries(offers) };
      }
      const elapsedMs = (report.readAt ?? 0) - (before?.readAt ?? 0);
      const earlier = <Value>(value: Value | undefined) => value && { value, elapsedMs };
      return {
        ...report,
        tags: watched.entry?.tags ?? report.node?.tags ?? [],
        offers: watched.entry?.offers ?? {},
        access,
        failure,
        streamsBefore: earlier(before?.streams),
        groupsBefore: earlier(before?.groups),
      };
    });
    this.#health = assessNetwork({ at, nodes, events: this.#events }, this.#health);
    return this.#health;
  }

  /**
   * Assesses the network once it is sure: each node has answered twice or failed, and what may be a
   * problem has lasted or is over.
   *
   * @throws the reason of `signal`.
   */
  async settle(signal: AbortSignal): Promise<NetworkHealth> {
    const isComplete = (): boolean =>
      [...this.#watched.values()].every(
        ({ isRead, access, before }) =>
          !isRead || (access !== "opening" && (access !== "open" || before)),
      );
    while (!isComplete()) await this.#pause(lookMs, signal);
    const until = this.#clock.monotonic() + doubtMs;
    let health = this.assess();
    while (health.inDoubt && this.#clock.monotonic() < until) {
      await this.#pause(lookMs, signal);
      health = this.assess();
    }
    return health;
  }

  [Symbol.dispose](): void {
    for (const following of this.#following) following[Symbol.dispose]();
    for (const { stop } of this.#watched.values()) stop.abort();
    this.#watched.clear();
  }

  /**
   * Forgets the peers that left the catalog once this node has said whether they disappeared. Before
   * that, the network would seem to be smaller, and healthy.
   */
  #forget(): void {
    const { readAt = 0 } = this.#watched.get(this.#node.peer)?.report ?? {};
    for (const [peer, { goneAt }] of this.#watched) {
      if (readAt > goneAt + freshMs) this.#watched.delete(peer);
    }
  }

  #follow(): void {
    const { peers } = this.#node.discovery.catalog.value;
    const present = new Set([this.#node.peer, ...peers.keys()]);
    for (const [peer, { isResponsive }] of this.#node.connections.value) {
      if (isResponsive) present.add(peer); // one with a wrong clock is in no catalog
    }
    for (const [peer, watched] of this.#watched) {
      if (present.has(peer) && watched.goneAt === Number.POSITIVE_INFINITY) continue;
      if (present.has(peer))
        this.#watched.delete(peer); // it is back
      else if (watched.goneAt === Number.POSITIVE_INFINITY) {
        watched.stop.abort();
        Object.assign(watched, { goneAt: this.#clock.now(), isRead: false });
      }
    }
    let room = nodesMax - [...this.#watched.values()].filter(({ isRead }) => isRead).length;
    for (const peer of present) {
      const watched: WatchedNode = this.#watched.get(peer) ?? {
        ...{ stop: new AbortController(), isRead: false, access: "opening", failure: undefined },
        ...{ report: emptyReport(peer), before: undefined, lastEvent: 0, startedAt: 0 },
        ...{ entry: undefined, goneAt: Number.POSITIVE_INFINITY },
      };
      this.#watched.set(peer, watched);
      if (watched.isRead || room <= 0) continue;
      room--;
      watched.isRead = true;
      void this.#watch(peer, watched);
    }
  }

  async #watch(peer: PeerId, watched: WatchedNode): Promise<void> {
    const { signal } = watched.stop;
    let client: DiagnosticsClient | undefined;
    while (!signal.aborted) {
      try {
        if (client === undefined || client.closed) {
          client = await this.#inTime(signal, (limit) => this.#open(peer, limit));
          this.#followEvents(client, watched).catch(() => {}); // the next report fails too
        }
        const open = client;
        const report = await this.#inTime(signal, (limit) => readReport(open, limit, this.#clock));
        const { readAt = 0 } = watched.report;
        const hasRate = watched.before && readAt - (watched.before.readAt ?? 0) < 2 * rateMs;
        if (readAt > 0 && !hasRate) watched.before = watched.report;
        Object.assign(watched, { access: "open", failure: undefined, report });
      } catch (error) {
        client?.close();
        client = undefined;
        if (signal.aborted) return;
        const failure = error instanceof Error ? error.message : String(error);
        const access = isMosaikError(error) ? accessAfter(error.code) : "silent";
        Object.assign(watched, { access, failure, report: emptyReport(peer), before: undefined });
      }
      await this.#pause(this.#everyMs, signal).catch(() => {});
    }
    client?.close();
  }

  #open(peer: PeerId, signal: AbortSignal): Promise<DiagnosticsClient> {
    const key = this.#key === undefined ? {} : { key: this.#key };
    return this.#node.diagnostics.inspect(peer, { signal, ...key });
  }

  async #followEvents(client: DiagnosticsClient, watched: WatchedNode): Promise<void> {
    const { signal } = watched.stop;
    const { startedAt } = await client.read(NodeSection, { signal });
    if (startedAt !== watched.startedAt) watched.lastEvent = 0;
    watched.startedAt = startedAt;
    const events = client.events({ after: watched.lastEvent, signal });
    for await (const event of events) {
      if (event.kind === "missed") continue;
      const { sequence, name, facts } = event;
      watched.lastEvent = sequence;
      const at = Math.min(event.at, this.#clock.now());
      this.#events.push({ at, peer: client.peer, name, facts });
    }
  }

  /** Limits the time of a request. */
  async #inTime<Value>(
    signal: AbortSignal,
    request: (limit: AbortSignal) => Promise<Value>,
  ): Promise<Value> {
    const late = new AbortController();
    const timer = this.#clock.after(patienceMs, () =>
      late.abort(new MosaikError("CLI_TIMEOUT", `no answer in ${patienceMs / 1_000} s`)),
    );
    try {
      return await request(AbortSignal.any([signal, late.signal]));
    } finally {
      timer.cancel();
    }
  }

  #pause(ms: number, signal: AbortSignal): Promise<void> {
    return new Promise((resolve, reject) => {
      const timer = this.#clock.after(ms, () => {
        aborting[Symbol.dispose]();
        resolve();
      });
      const aborting = onAbort(signal, (reason) => {
        timer.cancel();
        reject(reason);
      });
    });
  }
}
