import { failureDomainOf } from "@mosaik/groups/internal";
import { type Condition, condition, MosaikError, WatchSource } from "@mosaik/primitives";
import {
  abortable,
  checkOptions,
  Deadline,
  every,
  waitAtMost,
  waitOptions,
} from "@mosaik/primitives/internal";
import type { ProblemReporter, Service } from "@mosaik/transport";
import { dataNodesOffering } from "../../client/data-nodes.ts";
import { placementOffer } from "../../client/offers.ts";
import { placement, requestTimeoutMs } from "../../config.ts";
import { firstLevel } from "../../engine/head.ts";
import { keepData } from "../../engine/rights.ts";
import { defaultSpace } from "../../engine/spaces/names.ts";
import { DataNodeSection } from "../diagnostics/sections.ts";
import { latestLevel } from "../kinds.ts";
import { Coordinator, notThePlanner, stillHasData } from "../placement/coordinator.ts";
import {
  blankFile,
  checkHeldSpaces,
  type DataNodeFile,
  readNodeFile,
} from "../placement/node-file.ts";
import { NodeHealthKeeper } from "../placement/node-health-keeper.ts";
import type { PlacementNodeReport, PlacementOrder } from "../placement/planner/reports.ts";
import { Readiness } from "../placement/readiness.ts";
import { isBlank, LocalReplicas } from "../placement/replicas.ts";
import {
  DrainAction,
  PlacementSection,
  RecreateAction,
  RetireAction,
} from "../placement/sections.ts";
import {
  foundedOffer,
  type PlacementLink,
  type Poll,
  placementProtocol,
} from "../placement/wire.ts";
import { PlacementBlocked } from "../problems.ts";
import type { DataNodeInit, RunningSpace } from "./data-node.ts";
import type { DataNode } from "./data-node-api.ts";
import { FallbackOffer } from "./fallback-offer.ts";

type Wait = { readonly signal?: AbortSignal | undefined };

/** Starts the replicas that this data node holds, and offers it to the planner for the spaces that it may hold. */
export async function startDataNode(
  init: DataNodeInit,
  spaces: readonly string[],
): Promise<DataNode & Service> {
  const { storage } = init;
  const file = storage.durable ? await readNodeFile(storage) : blankFile;
  await checkHeldSpaces(storage, file, spaces);
  const node = new RunningDataNode(init, spaces, file);
  try {
    await node.open();
  } catch (error) {
    await node.close();
    throw error;
  }
  return node;
}

/** A data node: it reports to the planner and follows its orders, and runs the planner if it leads the default space. */
export class RunningDataNode implements DataNode {
  readonly when: DataNode["when"];
  readonly #init: DataNodeInit;
  readonly #listed: readonly string[];
  readonly #replicas: LocalReplicas;
  readonly #readiness: Readiness;
  readonly #isReady = new WatchSource(false);
  /** Only data nodes on disk are placed, so only they have it. */
  readonly #healthKeeper: NodeHealthKeeper | undefined;
  readonly #links = new Set<PlacementLink>();
  readonly #resources: Disposable[];
  #coordinator: { readonly running: Coordinator; readonly term: number } | undefined;
  /** The spaces that have a leader and all their holders, according to the planner's last poll. */
  #settled: readonly string[] = [];
  /** The data nodes that are being dialled to confirm that the default space exists. */
  readonly #asked = new Set<string>();
  #founded: Disposable | undefined;
  #leaving: PromiseWithResolvers<void> | undefined;
  /** True if `leaveOnClose` has asked for the drain, and not `leave()`. */
  #isDrainTemporary = false;
  /** When the planner was last heard, on the monotonic clock. */
  #polledAtMs: number;
  readonly #problems: ProblemReporter;
  #state: "starting" | "open" | "closed" = "starting";

  constructor(init: DataNodeInit, spaces: readonly string[], file: DataNodeFile) {
    const { context, discovery, options } = init;
    this.#init = init;
    this.#problems = context.diagnostics.problems();
    this.#listed = spaces;
    this.#polledAtMs = context.clock.monotonic();
    const changed = (): void => this.#review();
    const replicas = new LocalReplicas(init, spaces, file, changed);
    this.#replicas = replicas;
    this.#readiness = new Readiness({ context, discovery, spaces, replicas, changed });
    this.when = {
      ready: (wait): Condition => condition(this.#isReady, (isReady) => isReady, wait),
    };
    this.#resources = [
      this.#readiness,
      context.diagnostics.addSection(DataNodeSection, () =>
        Array.from(replicas.reporters, (reporter) => reporter.report()),
      ),
      discovery.catalog.subscribe(() => void this.#lookForDefaultSpace()),
    ];
    if (init.storage.durable) {
      const hasRestarted = file.records.length > 0;
      this.#healthKeeper = new NodeHealthKeeper(context.clock, { hasRestarted });
      this.#resources.push(this.#healthKeeper);
    }
    // A client that sees the default space must also see that it stands in, so this offer comes first.
    if (options.servesEverySpace && !file.hasMetOtherSpace)
      this.#resources.push(new FallbackOffer(context, discovery, () => replicas.metOtherSpace()));
  }

  async open(): Promise<void> {
    const { context, discovery } = this.#init;
    await this.#replicas.open();
    const { diagnostics } = context;
    this.#resources.push(
      context.serve(placementProtocol, (link) => this.#serve(link)),
      discovery.offer(placementOffer.kind, placementOffer.id),
      diagnostics.addSection(PlacementSection, () => {
        const plan = this.#coordinator?.running.describe();
        return { node: this.#report(), ...(plan && { plan }) };
      }),
      diagnostics.addAction(DrainAction, ({ peer, isDrained }) =>
        done(this.#planner().drain(peer, isDrained)),
      ),
      diagnostics.addAction(RetireAction, ({ space, force }) =>
        done(this.#planner().retire(space, force)),
      ),
      diagnostics.addAction(RecreateAction, ({ space }) =>
        done(space === defaultSpace ? this.#recreateDefault() : this.#planner().recreate(space)),
      ),
    );
    if (this.#init.storage.durable)
      this.#resources.push({
        [Symbol.dispose]: every(context.clock, placement.idleRoundMs, () => this.#checkPolls()),
      });
    if (this.#init.options.leaveOnClose)
      this.#resources.push(context.lifecycle.addWork((withinMs) => this.#leaveOnClose(withinMs)));
    context.lifecycle.onTerminate("storage", () => this.close());
    this.#state = "open";
    void this.#lookForDefaultSpace();
    this.#review();
  }

  get spaces(): ReadonlyMap<string, RunningSpace> {
    const { held } = this.#replicas;
    return new Map(
      this.#listed.flatMap((space) => {
        const replica = held.get(space);
        return replica === undefined ? [] : [[space, replica.running] as const];
      }),
    );
  }

  get group(): DataNode["group"] {
    const [first] = this.spaces.values();
    if (first === undefined) throw new RangeError("this data node holds no space");
    return first.group;
  }

  get settled(): boolean {
    const replicas = this.#replicas;
    return this.#listed.every((space) => {
      const replica = replicas.held.get(space);
      if (replica !== undefined) return replica.running.settled;
      return replicas.stateOf(space) === "retired" || this.#settled.includes(space);
    });
  }

  get unreadySpace(): string | undefined {
    return this.#readiness.unready;
  }

  get awaitsHolders(): boolean {
    return this.#readiness.awaitsHolders;
  }

  /** True if this data node runs the planner, and that has work or waits for the time to do it. */
  get isPlanning(): boolean {
    return this.#coordinator?.running.isActive === true;
  }

  async leave(options: Wait = {}): Promise<void> {
    checkOptions("leave()", options, waitOptions);
    const { signal } = options;
    signal?.throwIfAborted();
    if (this.#state === "closed") throw closed();
    const left = this.#init.storage.durable ? this.#askToLeave() : this.#leaveGroups();
    await (signal === undefined ? left : abortable(left, signal));
  }

  async close(): Promise<void> {
    this.#state = "closed";
    this.#review();
    const { isTerminating } = this.#init.context.lifecycle;
    if (!isTerminating) this.#endLeaving(closed());
    for (const link of [...this.#links]) link.close();
    try {
      await this.#replicas.close();
    } finally {
      if (!isTerminating) this.#isReady.close();
      this.#founded?.[Symbol.dispose]();
      this.#problems[Symbol.dispose]();
      for (const resource of this.#resources.splice(0)) resource[Symbol.dispose]();
    }
  }

  #review(): void {
    if (this.#state === "starting") return;
    this.#reviewCoordinator();
    if (this.#state === "closed") return;
    this.#replicas.review();
    this.#readiness.review();
    const isReady = this.#readiness.unready === undefined;
    if (isReady) this.#replicas.becameReady();
    this.#isReady.set(isReady);
    if (this.#replicas.stateOf(defaultSpace) === "founded") {
      this.#founded ??= this.#init.discovery.offer(foundedOffer.kind, foundedOffer.id);
    } else {
      this.#founded?.[Symbol.dispose]();
      this.#founded = undefined;
    }
  }

  #reviewCoordinator(): void {
    const { context, discovery, options } = this.#init;
    const member = this.#replicas.held.get(defaultSpace)?.running;
    const status = member?.group.overview.value;
    const leads = this.#state === "open" && status?.role === "leader" && member?.isServing;
    const term = leads ? status.term : undefined;
    if (term === this.#coordinator?.term) return;
    this.#coordinator?.running[Symbol.dispose]();
    this.#coordinator = undefined;
    if (term === undefined || member === undefined) return;
    const { replaceAfterMs = placement.replaceAfterMs, probationMs } = options;
    const answer = (poll: Poll): Promise<PlacementNodeReport> => this.#answer(poll);
    const running = new Coordinator({
      context,
      discovery,
      member,
      replaceAfterMs,
      probationMs,
      answer,
    });
    this.#coordinator = { running, term };
  }

  #planner(): Coordinator {
    if (this.#coordinator !== undefined) return this.#coordinator.running;
    throw notThePlanner();
  }

  /**
   * Learns from other data nodes that the default space exists, so that a new data node does not found it again while
   * all its holders are down. An offer in the catalog counts only if its node answers, because the catalog also lists
   * crashed nodes, perhaps even this node from before its folder was emptied.
   */
  async #lookForDefaultSpace(): Promise<void> {
    const { context, discovery, storage } = this.#init;
    if (this.#state !== "open" || !storage.durable) return;
    if (this.#replicas.stateOf(defaultSpace) === "founded") return;
    const peers = dataNodesOffering(context, discovery, foundedOffer);
    const asking = peers
      .filter((peer) => !this.#asked.has(peer))
      .map(async (peer) => {
        this.#asked.add(peer);
        const deadline = new Deadline(context.clock, placement.answerMs, {
          signal: context.signal,
        });
        try {
          (await context.open(placementProtocol, peer, { signal: deadline.signal })).close();
          // The record has generation 0, so that it never overrides an operator's request to recreate the space.
          const record = {
            name: defaultSpace,
            generation: 0,
            state: "founded",
            founders: [],
          } as const;
          if (this.#replicas.learn([record])) await this.#replicas.change([]);
        } catch {
          // It is asked again for as long as it is in the catalog.
        } finally {
          deadline[Symbol.dispose]();
          this.#asked.delete(peer);
        }
      });
    await Promise.all(asking);
  }

  async #recreateDefault(): Promise<void> {
    const replicas = this.#replicas;
    const replica = replicas.held.get(defaultSpace);
    if (replica !== undefined && !isBlank(replica.running)) throw stillHasData(defaultSpace);
    const before = replicas.records.find(({ name }) => name === defaultSpace);
    if (before?.state === "wanted") return;
    const generation = (before?.generation ?? 0) + 1;
    replicas.learn([{ name: defaultSpace, generation, state: "wanted", founders: [] }]);
    await replicas.change([]);
  }

  #serve(link: PlacementLink): void {
    this.#links.add(link);
    let isAnswering = false;
    link.listen({
      message: async (message) => {
        if (!this.#init.context.gate.allows({ peer: link.peer }, keepData))
          return link.close("not-admitted");
        if (message.kind !== "poll" || isAnswering) return link.close("protocol-violation");
        isAnswering = true;
        const report = await this.#answer(message.poll);
        isAnswering = false;
        if (!link.closed) link.send({ kind: "report", report });
      },
      closed: () => void this.#links.delete(link),
    });
    if (this.#state === "closed") link.close();
  }

  async #answer({
    records,
    orders,
    settled,
    intact = [],
    drain,
    attendance,
  }: Poll): Promise<PlacementNodeReport> {
    this.#settled = settled;
    this.#polledAtMs = this.#init.context.clock.monotonic();
    this.#problems.clear(PlacementBlocked);
    if (drain?.state === "done") this.#endLeaving();
    else if (drain !== undefined)
      this.#endLeaving(new MosaikError("REJECTED", `this data node cannot leave: ${drain.reason}`));
    this.#replicas.learn(records);
    // The records come first, because a space that this data node has not heard of would count as unfounded.
    this.#readiness.noteIntact(intact);
    for (const [space, { running }] of this.#replicas.held)
      this.#lead(
        running,
        orders.filter((order) => order.space === space),
      );
    const remembered = this.#healthKeeper?.exchange(attendance);
    await this.#replicas.change(orders);
    return { ...this.#report(), ...remembered };
  }

  /** Passes orders to the group of a space, if this data node leads it. */
  #lead({ group }: RunningSpace, orders: readonly PlacementOrder[]): void {
    const { role, term, members, settings } = group.status.value;
    if (role !== "leader" || settings === undefined || !this.#init.storage.durable) return;
    const placed: { admit?: string; dismiss?: string } = {};
    for (const order of orders) {
      if (order.kind === "admit" || order.kind === "dismiss") placed[order.kind] = order.peer;
      else if (order.kind === "hand-over") {
        const successor = members.find(({ peer, voting }) => voting && peer === order.peer);
        if (successor === undefined) continue;
        // The health checks must not take the next term for a sign of an unstable group.
        this.#init.context.diagnostics.emit("data.hand-over", { group: group.id, term });
        group.transferLeadership(successor.peer).catch((error: unknown) => {
          this.#init.context.log.debug("the leadership of a space was not handed over", { error });
        });
      } else if (order.kind === "resize") {
        // A group that allows a single voter would never give a vote to the second of two.
        const minVoters =
          order.replicas <= 2 ? order.replicas : Math.min(settings.minVoters, order.replicas);
        group.configure({ maxVoters: order.replicas, minVoters }).catch((error: unknown) => {
          this.#init.context.log.debug("a space was not resized, and will be asked again", {
            error,
          });
        });
      }
    }
    group.place(placed);
  }

  #report(): PlacementNodeReport {
    const { context, discovery, options, storage } = this.#init;
    const { founders, replicas } = options;
    const knownLevel = options.registry?.latestLevel ?? latestLevel;
    const holds = this.#replicas.describe();
    const failureDomain = failureDomainOf(discovery.catalog.value.me.tags);
    const isStrained = [...this.#replicas.held.values()].some(({ running }) =>
      running.group.overview.value.alarms.some(
        ({ peer, kind }) => peer === context.peer && strains.includes(kind),
      ),
    );
    const isSick = this.#replicas.hasFailed || holds.some((replica) => replica.isSick);
    return {
      spaces: this.#listed,
      isDurable: storage.durable,
      quotaBytes: this.#replicas.quotaBytes,
      ...(knownLevel > firstLevel && { latestLevel: knownLevel }),
      founders:
        typeof founders === "number"
          ? founders
          : typeof founders === "string"
            ? 1
            : founders.length,
      ...(typeof founders === "number" && !options.joinOnly && { countsFounders: true }),
      ...(replicas !== undefined && { replicas }),
      ...(failureDomain !== undefined && { failureDomain }),
      health: isSick ? "sick" : isStrained ? "strained" : "ok",
      wantsToLeave: this.#leaving !== undefined,
      ...(this.#isDrainTemporary && { isDrainTemporary: true }),
      ...(context.lifecycle.isClosing && { isClosing: true }),
      records: this.#replicas.records,
      holds,
    };
  }

  /** Ends `leave()`, and reports a listed space that cannot start, if no planner has been heard for a while. */
  #checkPolls(): void {
    const { clock } = this.#init.context;
    void this.#lookForDefaultSpace();
    if (clock.monotonic() - this.#polledAtMs < requestTimeoutMs) return;
    const silence = "the default space does not answer";
    this.#endLeaving(
      new MosaikError(
        "UNAVAILABLE",
        `this data node may not have left, because ${silence}; call leave() again`,
      ),
    );
    if (this.#init.options.joinOnly && this.#replicas.stateOf(defaultSpace) !== "founded") {
      const message =
        "this data node may only join, and has found no default space: check its seeds, and start the other data nodes. If the network is new, or all disks of the default space are lost, start it without `joinOnly` (--join-only)";
      this.#problems.set(PlacementBlocked, { space: defaultSpace }, message);
      return;
    }
    const space = this.#listed.find(
      (one) => one !== defaultSpace && this.#replicas.stateOf(one) === undefined,
    );
    if (space === undefined) return;
    const message = `the space "${space}" has not started here, because ${silence}, and its founders are recorded there: start the data nodes of the default space, or add "default" to \`space\``;
    this.#problems.set(PlacementBlocked, { space }, message);
  }

  /** Drains this data node while its node closes. The shutdown goes on whatever the outcome is. */
  async #leaveOnClose(withinMs: number): Promise<void> {
    const { clock, log } = this.#init.context;
    if (this.#replicas.held.size === 0) return;
    this.#isDrainTemporary = this.#leaving === undefined;
    const failure = "this data node closes although its replicas have not all moved to others";
    try {
      if (await waitAtMost(clock, withinMs, this.#askToLeave())) return;
      log.warn(
        `${failure}: the drain has not finished within ${withinMs} ms. See \`mosaik data status\`, and give the shutdown a longer timeoutMs (--close-timeout)`,
        { spaces: [...this.spaces.keys()] },
      );
    } catch (error) {
      log.warn(`${failure}: the drain has failed`, { spaces: [...this.spaces.keys()], error });
    }
  }

  #askToLeave(): Promise<void> {
    this.#leaving ??= Promise.withResolvers();
    return this.#leaving.promise;
  }

  #endLeaving(error?: MosaikError): void {
    if (error === undefined) this.#leaving?.resolve();
    else this.#leaving?.reject(error);
    this.#leaving = undefined;
  }

  async #leaveGroups(): Promise<void> {
    await Promise.all([...this.spaces.values()].map(({ group }) => group.leave()));
  }
}

/** The alarms that make a data node `strained`, so that load balancing gives it no further work. */
const strains: readonly string[] = ["low-space", "slow-disk", "starved"];

async function done(work: Promise<void>): Promise<Record<never, never>> {
  await work;
  return {};
}

function closed(): MosaikError {
  return new MosaikError("CLOSED", "the data node is closed");
}
