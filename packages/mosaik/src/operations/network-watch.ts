import type { PeerEntry } from "@mosaik/discovery";
import { type Clock, isMosaikError, MosaikError, type PeerId } from "@mosaik/primitives";
import {
  checkInteger,
  checkOptions,
  invariant,
  type OptionNames,
  onAbort,
  sanitizeText,
  sleep,
} from "@mosaik/primitives/internal";
import type { DiagnosticsClient } from "@mosaik/transport";
import { networkWatchLimits } from "./config.ts";
import { adoptDismissals } from "./dismissals.ts";
import { resolveDoubts } from "./doubts.ts";
import { isKeyspace } from "./health/problems/groups.ts";
import { StopCheck, unknownNodeReason } from "./health/stop-check.ts";
import { assessNetwork, type NetworkHealth } from "./health/verdict.ts";
import { checkNode } from "./node.ts";
import {
  accessAfterError,
  answerDeadline,
  PeerWatcher,
  type WatchingNode,
} from "./peer-watcher.ts";
import { type NodeReport, readBriefReport } from "./report.ts";
import { type NetworkState, type ObservedEvent, snapshotOf } from "./snapshot/network-snapshot.ts";
import type { ObservedNode } from "./snapshot/observed-node.ts";
import {
  advanceWindow,
  flowsOfReport,
  type RateWindow,
  samplesIn,
  withEarlier,
} from "./snapshot/rates.ts";
import { isInspectable } from "./snapshot/tags.ts";
import { trustedOffers } from "./trust/sources.ts";

/** Options of {@link watchNetwork}. */
export interface WatchNetworkOptions {
  /** The read key of the other nodes. Default: the key in this node's invite, or else its own. */
  readonly readKey?: string | undefined;
  /** The time between two reports of a node, in milliseconds. Default: 1,000. */
  readonly everyMs?: number | undefined;
  /** Closes the watch when it aborts. */
  readonly signal?: AbortSignal | undefined;
}

const optionNames: OptionNames<WatchNetworkOptions> = {
  readKey: true,
  everyMs: true,
  signal: true,
};

/**
 * Keeps reading the diagnostics of this node and of the other nodes in its catalog, and reports
 * what is wrong in the network. This is the verdict that `mosaik status` and `mosaik top` show.
 *
 * The watch reads 64 nodes at a time, and a node that does not answer does not delay the others
 * among them. The nodes of a larger network take turns, each of which lasts about `everyMs`. Nodes
 * on other machines answer only if `readKey` is their read key. The watch ends when it or its node is
 * closed.
 *
 * If this node checks grants, it accepts reports about the shared data only from peers with `keep:data`.
 *
 * @throws `TypeError` for an unknown option, and `RangeError` if `everyMs` is not a positive
 * integer.
 * @example
 * ```ts
 * import { watchNetwork } from "mosaik/operations";
 *
 * const watch = watchNetwork(node);
 * const { state, problems } = await watch.settle();
 * console.log(state); // "healthy", "degraded" or "failing"
 * for (const { title, remedy } of problems) console.warn(`${title}: ${remedy}`);
 * ```
 */
export function watchNetwork(node: WatchingNode, options?: WatchNetworkOptions): NetworkWatch {
  checkNode("watchNetwork()", node, ["discovery", "diagnostics"]);
  checkOptions("watchNetwork()", options, optionNames);
  if (options?.everyMs !== undefined) checkInteger("everyMs", options.everyMs, 1);
  return new NetworkWatch(node, options ?? {});
}

interface WatchedNode {
  access: ObservedNode["access"];
  failure: string | undefined;
  failureCode?: string | undefined;
  report: NodeReport;
  /** Earlier reports, for rates. There are none until it has answered twice. */
  window: RateWindow<NodeReport> | undefined;
  /** Its last entry in the catalog. */
  entry: PeerEntry | undefined;
  /** The time at which it left the catalog, or `undefined` while it is present. */
  goneAt: number | undefined;
}

/** The running watch of a network, from {@link watchNetwork}. */
export class NetworkWatch implements Disposable {
  readonly #node: WatchingNode;
  readonly #clock: Clock;
  readonly #watched = new Map<PeerId, WatchedNode>();
  readonly #watcher: PeerWatcher;
  readonly #following: Disposable[] = [];
  readonly #closed = new AbortController();
  #events: ObservedEvent[] = [];
  #health: NetworkHealth | undefined;

  /** @internal Made by {@link watchNetwork}. */
  constructor(node: WatchingNode, options: WatchNetworkOptions) {
    node.closing.throwIfAborted();
    this.#node = node;
    this.#clock = node.diagnostics.clock;
    const { nodesAtOnce, answerMs } = networkWatchLimits;
    const { readKey, everyMs = networkWatchLimits.everyMs } = options;
    this.#watcher = new PeerWatcher(node, {
      readKey,
      nodesAtOnce,
      openingMax: nodesAtOnce,
      openTimeoutMs: answerMs,
      pauseMs: () => everyMs,
      read: (client, signal) => this.#read(client, signal),
      // Such a node must not count as silent if time runs out.
      queued: (peer) => this.#update(peer, { access: "queued" }),
      failed: (peer, error) => this.#failed(peer, error),
      event: (peer, { at, name, facts }) =>
        this.#events.push({ at: Math.min(at.getTime(), this.#clock.now()), peer, name, facts }),
    });
    this.#following.push(
      node.discovery.catalog.subscribe(() => this.#follow()),
      node.connections.subscribe(() => this.#follow()),
      onAbort(node.closing, () => this.close()),
    );
    this.#follow();
    this.#following.push(onAbort(options.signal, () => this.close()));
  }

  /** The newest report of each node, starting with this node. A node that has not answered has only its `peer`. */
  get reports(): readonly NodeReport[] {
    return [...this.#watched.values()].map(({ report }) => report);
  }

  /**
   * Returns the verdict on the reports that have arrived so far. Await {@link settle} first, because
   * right after the start no node has answered yet.
   *
   * @throws `CLOSED` if the watch or its node is closed.
   */
  assess(): NetworkHealth {
    return this.#assess();
  }

  #assess(overdue?: readonly string[]): NetworkHealth {
    this.#health = assessNetwork(this.#state(), this.#health, overdue);
    return this.#health;
  }

  #state(): NetworkState {
    this.#closed.signal.throwIfAborted();
    const at = this.#clock.now();
    this.#forget();
    const { me, peers } = this.#node.discovery.catalog.value;
    const nodes = [...this.#watched].map(([peer, watched]): ObservedNode => {
      const { access, failure, report, window } = watched;
      const entry = peer === this.#node.peer ? me : peers.get(peer);
      watched.entry = entry ?? watched.entry;
      return {
        ...withEarlier(report, window?.before, window && samplesIn(window)),
        tags: [...(watched.entry?.tags ?? report.node?.tags ?? [])],
        role: watched.entry?.role,
        offers: watched.entry ? trustedOffers(this.#node, watched.entry) : {},
        hasNoAddress: watched.entry?.addresses.length === 0,
        access,
        failure,
        failureCode: watched.failureCode,
      };
    });
    return { at, nodes, events: this.#events };
  }

  /**
   * Waits until the verdict is reliable, and returns it. By then, each node has answered twice or
   * has failed to answer, and anything that looked like a problem at that point has either lasted or ended. This
   * takes about a second for every 64 healthy nodes, and up to 20 seconds more if something is in doubt. What begins to
   * look like a problem during that wait does not prolong it, and counts only if it has lasted by the end.
   *
   * After `timeoutMs` (default: no limit), it returns what is known. Nodes that have not answered then count as silent,
   * and the doubts that it was waiting for count as problems.
   *
   * @throws `CLOSED` if the watch or its node is closed, and the reason of `signal` if it aborts.
   */
  async settle(options?: {
    readonly timeoutMs?: number | undefined;
    readonly signal?: AbortSignal | undefined;
  }): Promise<NetworkHealth> {
    checkOptions("settle()", options, { timeoutMs: true, signal: true });
    if (options?.timeoutMs !== undefined) checkInteger("timeoutMs", options.timeoutMs, 0);
    const endMs = this.#clock.monotonic() + (options?.timeoutMs ?? Number.POSITIVE_INFINITY);
    const closed = this.#closed.signal;
    const signal = options?.signal ? AbortSignal.any([options.signal, closed]) : closed;
    // The catalog of a new node may still be filling. A third round could be followed by ever more, as clients come and go.
    await this.#awaitReports(endMs, signal);
    await this.#awaitReports(endMs, signal);
    return resolveDoubts(this.#clock, (overdue) => this.#assess(overdue), endMs, signal);
  }

  /** Waits until each node that is known now has answered twice, has failed to answer, or has been forgotten. */
  async #awaitReports(endMs: number, signal: AbortSignal): Promise<void> {
    const peers = [...this.#watched.keys()];
    const awaited = (): WatchedNode[] =>
      peers
        .flatMap((peer) => this.#watched.get(peer) ?? [])
        .filter(({ access, window }) => access !== "refused" && access !== "silent" && !window);
    while (awaited().length > 0 && this.#clock.monotonic() < endMs)
      await sleep(this.#clock, networkWatchLimits.pollMs, signal);
    for (const watched of awaited())
      if (watched.goneAt === undefined && watched.access === "opening") watched.access = "silent";
  }

  /**
   * Waits until a data node can be stopped, as `mosaik data can-stop` does. In each of its spaces, the other voters
   * must be a majority that is ready and finishes a write to its disks during the call. It must also not be the only
   * relay that connects the majority of any space. Nothing is reserved, so stop one node at a time.
   *
   * @param name - The name of the data node, or at least eight digits of its peer id.
   * @returns `undefined` as soon as it can be stopped, or else the reason after `timeoutMs` (default: 10,000). A name
   *   that no node has is refused as soon as the data nodes have answered for three seconds.
   * @throws `CLOSED` if the watch or its node is closed, and the reason of `signal` if it aborts.
   * @example
   * ```ts
   * import { watchNetwork } from "mosaik/operations";
   *
   * const reason = await watchNetwork(node).whyNotStop("db-1", { timeoutMs: 6_000 });
   * console.log(reason ?? "db-1 can be stopped now");
   * ```
   */
  async whyNotStop(
    name: string,
    options?: {
      readonly timeoutMs?: number | undefined;
      readonly signal?: AbortSignal | undefined;
    },
  ): Promise<string | undefined> {
    checkOptions("whyNotStop()", options, { timeoutMs: true, signal: true });
    const { timeoutMs = networkWatchLimits.stopMs, signal } = options ?? {};
    checkInteger("timeoutMs", timeoutMs, 0);
    const fromMs = this.#clock.now();
    const untilMs = this.#clock.monotonic() + timeoutMs;
    const check = new StopCheck(name);
    let unknownSinceMs: number | undefined;
    for (;;) {
      const { at, nodes } = this.#state();
      // A report from before the call may be the last one of a node that has failed since.
      const fresh = nodes.map((node) =>
        (node.readAt?.getTime() ?? 0) >= fromMs ? node : { ...node, groups: undefined },
      );
      const snapshot = snapshotOf({ at, nodes: fresh });
      const obstacle = check.obstacle(snapshot);
      const nowMs = this.#clock.monotonic();
      if (obstacle === undefined || nowMs >= untilMs) return obstacle;
      // The data nodes know each other, so waiting does not help with a name that they do not know.
      const isUnknown = obstacle === unknownNodeReason(name) && snapshot.groups.some(isKeyspace);
      unknownSinceMs = isUnknown ? (unknownSinceMs ?? nowMs) : undefined;
      if (nowMs - (unknownSinceMs ?? nowMs) >= networkWatchLimits.unknownMs) return obstacle;
      await sleep(this.#clock, networkWatchLimits.pollMs, signal);
    }
  }

  /** Stops reading the nodes. It is safe to call this more than once. */
  close(): void {
    this.#closed.abort(new MosaikError("CLOSED", "the watch or its node was closed"));
    for (const following of this.#following) following[Symbol.dispose]();
    this.#watched.clear();
    this.#watcher.pause();
  }

  [Symbol.dispose](): void {
    this.close();
  }

  /** Forgets old events, and peers that have left the catalog. */
  #forget(): void {
    const oldest = this.#clock.now() - networkWatchLimits.eventsMs;
    this.#events = this.#events.filter((event) => event.at > oldest);
    // A peer is kept until this node's own report can say whether it left or disappeared. If it were
    // dropped earlier, the network would seem smaller but healthy for a moment.
    const readAt = this.#watched.get(this.#node.peer)?.report?.readAt?.getTime() ?? 0;
    for (const [peer, { goneAt }] of this.#watched) {
      if (goneAt !== undefined && readAt > goneAt + networkWatchLimits.sectionAgeMs)
        this.#watched.delete(peer);
    }
  }

  #follow(): void {
    const { peers } = this.#node.discovery.catalog.value;
    const present = new Set([this.#node.peer, ...peers.keys()]);
    for (const [peer, { isResponsive }] of this.#node.connections.value) {
      if (isResponsive) present.add(peer); // one with a wrong clock is in no catalog
    }
    for (const entry of peers.values()) if (!isInspectable(entry)) present.delete(entry.peer);
    for (const [peer, watched] of this.#watched) {
      if (this.#watcher.isForwarded(peer)) present.add(peer);
      if (!present.has(peer)) watched.goneAt ??= this.#clock.now();
      else if (watched.goneAt !== undefined) this.#watched.delete(peer); // it is back
    }
    for (const peer of present) {
      const watched: WatchedNode = this.#watched.get(peer) ?? {
        access: "opening",
        failure: undefined,
        report: { peer },
        window: undefined,
        entry: undefined,
        goneAt: undefined,
      };
      this.#watched.set(peer, watched);
      // The catalog may drop a peer that is read through another node before the first assessment.
      watched.entry ??= peers.get(peer);
    }
    this.#watcher.follow(present);
  }

  async #read(client: DiagnosticsClient, signal: AbortSignal): Promise<void> {
    using deadline = answerDeadline(this.#clock, networkWatchLimits.answerMs, signal);
    const report = await readBriefReport(client, deadline.signal);
    if (client.peer === this.#node.peer)
      await adoptDismissals(client, report, this.reports, deadline.signal);
    signal.throwIfAborted();
    const { report: last, window } = this.#watched.get(client.peer) ?? {};
    const earlier = window ?? (last?.readAt && { before: last, next: last });
    const ageOf = ({ readAt }: NodeReport): number => Number(report.readAt) - Number(readAt);
    this.#update(client.peer, {
      access: "open",
      failure: undefined,
      failureCode: undefined,
      report,
      window: earlier && advanceWindow(earlier, report, ageOf, flowsOfReport),
    });
  }

  #failed(peer: PeerId, error: unknown): void {
    const failure = sanitizeText(error instanceof Error ? error.message : String(error));
    const access = accessAfterError(error);
    const failureCode = isMosaikError(error) ? error.code : undefined;
    this.#update(peer, { access, failure, failureCode, report: { peer }, window: undefined });
    // It may have counted as present only because it answered through another node.
    if (!this.#node.discovery.catalog.value.peers.has(peer)) this.#follow();
  }

  #update(peer: PeerId, change: Partial<WatchedNode>): void {
    const watched = this.#watched.get(peer);
    invariant(watched !== undefined, "the watcher reports only the peers that it follows");
    Object.assign(watched, change);
    if (peer === this.#node.peer) this.#keepUp();
  }

  /**
   * Assesses the network regularly, which bounds memory and keeps the start times of problems exact
   * however rarely the owner asks. The first assessment is left to the owner: an earlier assessment
   * would record problems that are only gaps in the first reports.
   */
  #keepUp(): void {
    if (this.#health === undefined) this.#forget();
    else this.assess();
  }
}
