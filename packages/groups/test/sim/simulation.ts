import {
  type GroupId,
  isMosaikError,
  type Logger,
  networkId,
  type PeerId,
} from "@mosaik/primitives";
import { World } from "@mosaik/testing";
import type { GroupStatus, MemberId } from "../../src/index.ts";
import type { Application, RegistersGroup } from "./application.ts";
import { describeItems } from "./describe-frames.ts";
import { Gossip, type SeedAccess } from "./gossip.ts";
import { History } from "./history.ts";
import { InvariantChecker } from "./invariant-checker.ts";
import { Ledger } from "./ledger.ts";
import type { Item } from "./link-end.ts";
import { type Injection, Nemesis } from "./nemesis.ts";
import { Network } from "./network.ts";
import { type Original, SimNode } from "./node.ts";
import type { Environment, Process } from "./process.ts";
import {
  drawSwarm,
  type FaultKind,
  isLasting,
  laterFaultKinds,
  type NodePlan,
  type Swarm,
} from "./swarm.ts";

/** A reproducible run: everything follows from the seed and from what is left out. JSON. */
export interface SimPlan {
  readonly seed: number;
  /** Kinds of faults to leave out. */
  readonly without?: readonly FaultKind[];
  /** The labels of the only injections to carry out. */
  readonly injections?: readonly string[];
  /** Upper limits for the nodes, and for the time with faults, ms. */
  readonly nodes?: number;
  readonly chaosMs?: number;
}

/** Options of a run. */
export interface SimOptions extends SimPlan {
  /** Changes the drawn configuration into one in which a planted bug shows. */
  readonly swarm?: (drawn: Swarm) => Swarm;
  /** Called with one line per event. */
  readonly onTrace?: (line: string) => void;
}

/** The result of a run. */
export interface SimResult {
  readonly seed: number;
  readonly violation: string | undefined;
  readonly events: number;
  readonly simulatedMs: number;
  /** A hash of all events: equal for equal runs. */
  readonly traceHash: string;
  readonly goals: ReadonlySet<string>;
  readonly faults: readonly FaultKind[];
  readonly injections: readonly Injection[];
  readonly nodes: number;
  readonly acknowledged: number;
  /** Time from the end of the faults until the group had converged, ms. */
  readonly healedMs: number;
}

/**
 * Time limit for a group to converge after the last fault, in addition to demotion timeouts, ms.
 */
const healWithinMs = 60_000;

/** Time after the last fault at which an operator resolves what needs a decision, ms. */
const operatorAfterMs = 20_000;

/**
 * Upper limit for the time without faults at the start of a calm run, until all nodes are online,
 * ms.
 */
const calmMaxMs = 10_000;

/** A seeded run of a deployment in virtual time. Every node runs the same code as in production. */
export class Simulation {
  readonly world: World;
  readonly swarm: Swarm;
  readonly nodes: SimNode[] = [];
  readonly network: Network;
  readonly gossip: Gossip;
  readonly ledger = new Ledger();
  readonly history: History;
  readonly checker: InvariantChecker;
  readonly goals = new Set<string>();
  readonly environment: Environment;
  /** Applications with a command acknowledged since the faults ended. */
  readonly probed = new Set<Application>();
  groupId: GroupId | undefined;
  applications = 0;
  isHealing = false;
  readonly #options: SimOptions;
  readonly #nemesis: Nemesis;
  readonly #nodeOf = new Map<PeerId, SimNode>();
  #violation: string | undefined;

  constructor(options: SimOptions) {
    this.#options = options;
    const world = new World({ seed: options.seed });
    this.world = world;
    const drawn = drawSwarm(world.random("swarm"));
    this.swarm = reduced(options.swarm?.(drawn) ?? drawn, options);
    const { delayMs, faults } = this.swarm;
    const watch = (from: number, to: number, items: readonly Item[]): void => {
      for (const line of describeItems(items)) {
        this.trace(
          () =>
            `  n${from} -> n${to} ${line.replaceAll(/[0-9a-f]{64}#[0-9a-f]+/g, (id) => this.nameOf(id as MemberId))}`,
        );
      }
    };
    this.network = new Network(world, delayMs, options.onTrace && watch);
    const lateMs = faults.has("slow-gossip") ? 3_000 : 20;
    this.gossip = new Gossip({ world, network: this.network, lateMs });
    this.history = new History((version) => this.checker.forked(version));
    this.checker = new InvariantChecker(this);
    this.environment = {
      world,
      network: this.network,
      networkId: networkId("simulation"),
      processOf: (peer) => this.#processOf(peer),
    };
    this.#nemesis = new Nemesis(this);
  }

  get nowMs(): number {
    return this.world.elapsedMs;
  }

  /** Runs the whole simulation. */
  async run(): Promise<SimResult> {
    let healedMs = 0;
    try {
      for (const plan of this.swarm.nodes) this.addNode(plan);
      for (const node of this.nodes) this.later(this.startMs(), () => node.start());
      if (this.swarm.startsCalm) await this.#runUntil(calmMaxMs, () => this.checker.isOnline());
      this.#nemesis.begin();
      await this.#runUntil(this.swarm.chaosMs, () => false);
      this.isHealing = true;
      this.#nemesis.heal();
      healedMs = await this.#heal();
      if (this.goals.has("rightly stopped")) this.checker.checkStoppedState();
      else if (this.#violation === undefined)
        await this.world.settle(this.checker.checkFinalState());
    } catch (error) {
      this.fail(error instanceof Error ? (error.stack ?? error.message) : String(error));
    }
    const { swarm } = this;
    const without = new Set(this.#options.without);
    return {
      seed: this.#options.seed,
      violation: this.#violation,
      events: this.world.events,
      simulatedMs: this.nowMs,
      traceHash: this.world.trace.hash,
      goals: this.goals,
      faults: [...swarm.faults].filter((fault) => !without.has(fault)),
      injections: this.#nemesis.injections,
      nodes: swarm.nodes.length,
      acknowledged: this.ledger.count,
      healedMs,
    };
  }

  /** Records a violation; the run ends with the first one. */
  fail(violation: string): void {
    if (this.#violation !== undefined) return;
    this.trace(() => `VIOLATION ${violation}`);
    this.#violation = violation;
  }

  /** True if an injection is part of this run. */
  allows(label: string, fault: FaultKind): boolean {
    const { without, injections } = this.#options;
    return without?.includes(fault) !== true && injections?.includes(label) !== false;
  }

  /** Schedules a call that does not depend on any node. */
  later(afterMs: number, call: () => void): void {
    this.world.clock().after(afterMs, call);
  }

  /** Adds a node; it is not started yet. With `original` it has the identity of another one. */
  addNode(plan: NodePlan, original?: Original): SimNode {
    const node = new SimNode(this, this.nodes.length, plan, original);
    this.nodes.push(node);
    if (!original) this.#nodeOf.set(node.peer, node);
    return node;
  }

  /** The nodes with an identity: more than one if a machine was cloned, or two share a disk. */
  twinsOf({ peer }: Pick<SimNode, "peer">): SimNode[] {
    return this.nodes.filter((node) => node.peer === peer);
  }

  /** The process that is reached as a peer: the latest one. */
  #processOf(peer: PeerId): Process | undefined {
    const original = this.#nodeOf.get(peer);
    if (!original?.hasTwin) return original?.process;
    const running = this.twinsOf(original).flatMap(({ process }) => process ?? []);
    return running.sort((a, b) => b.epoch - a.epoch || b.number - a.number)[0];
  }

  /** A random delay for the start of a node, ms. */
  startMs(): number {
    const random = this.world.random("starts");
    return random.next() * (this.swarm.faults.has("slow-starts") ? 5_000 : 50);
  }

  /** The seeds of a process that starts, and when they become reachable. */
  seedAccess(): SeedAccess {
    const random = this.world.random("seeds");
    const { nodes, faults, seeds } = this.swarm;
    const isLate = faults.has("slow-seeds") && !this.isHealing && random.next() < 0.5;
    return {
      seeds: this.nodes.slice(0, seeds === "first" ? 1 : nodes.length).map(({ peer }) => peer),
      lateMs: random.next() * (isLate ? 8_000 : 20),
    };
  }

  /** A member's short name for traces: its node, and the start of its incarnation. */
  nameOf(id: MemberId): string {
    const [peer = "", incarnation = ""] = id.split("#");
    return `${this.#nodeOf.get(peer as PeerId)?.name}#${incarnation.slice(0, 3)}`; // an id begins with the peer's
  }

  /** Writes a line of the trace, if there is a listener. */
  trace(line: () => string): void {
    const { onTrace } = this.#options;
    if (onTrace) onTrace(`${this.nowMs.toFixed(1)} ${line()}`);
  }

  /** The logger of a node. An error without a known cause is a violation. */
  logOf(node: SimNode): Logger {
    const { onTrace } = this.#options;
    const { epoch } = node;
    const say = (level: string) => (message: string, facts?: Readonly<Record<string, unknown>>) => {
      if (!node.isUp || node.epoch !== epoch) return; // that process has ended
      if (message === "the log of a group is damaged") this.checker.damageFound(node, facts);
      if (level === "error") this.checker.errorLogged(node, message, facts);
      if (onTrace) this.trace(() => `${node.name} ${level}: ${message} ${this.#readable(facts)}`);
    };
    const log: Logger = {
      error: say("error"),
      warn: say("warn"),
      info: say("info"),
      debug: onTrace ? say("debug") : () => {},
      child: () => log,
    };
    return log;
  }

  /** Called when a node has joined the group. */
  joined(node: SimNode, group: RegistersGroup): void {
    this.groupId = group.id;
    this.checker.joined(node, group);
    group.status.subscribe((status) => {
      if (node.group === group) this.#statusChanged(node, group, status);
    });
  }

  /** Called when a node's process has ended. */
  ended(node: SimNode, group: RegistersGroup | undefined): void {
    this.checker.ended(node, group);
  }

  /** Called when a storage could not be opened. */
  storageOpenFailed(node: SimNode, error: unknown): void {
    this.checker.storageOpenFailed(node, error);
  }

  /** Called when a machine loses power during a disk call. */
  crashedInCall(node: SimNode): void {
    this.#nemesis.crashedInCall(node);
  }

  #statusChanged(node: SimNode, group: RegistersGroup, status: GroupStatus): void {
    this.world.trace.record(status.role, node.name, status.leader, Uint8Array.of(status.applied));
    this.checker.statusChanged(node, group, status);
  }

  #readable(facts: Readonly<Record<string, unknown>> | undefined): string {
    if (facts === undefined) return "";
    const text = JSON.stringify(facts, (_, value: unknown) =>
      value instanceof Error
        ? `${isMosaikError(value) ? value.code : value.name}: ${value.message}`
        : value,
    );
    return text.replaceAll(/([0-9a-f]{64})(#[0-9a-f]+)?/g, (id) => this.nameOf(id as MemberId));
  }

  /** Runs until a condition holds, a rule is broken, or the time is over. */
  async #runUntil(ms: number, holds: () => boolean): Promise<boolean> {
    const endsAt = this.nowMs + ms;
    while (this.nowMs < endsAt && this.#violation === undefined) {
      if (holds()) return true;
      await this.world.run(Math.min(50, endsAt - this.nowMs));
    }
    return holds();
  }

  /** Waits for the group to converge without faults, which must happen within a bounded time. */
  async #heal(): Promise<number> {
    const beganMs = this.nowMs;
    const asked = new Set<Application>();
    const probe = (): void => {
      for (const { application } of this.nodes) {
        if (!application || asked.has(application)) continue;
        asked.add(application);
        void application.probe().then((isDone) => isDone && this.probed.add(application));
      }
    };
    const hasConverged = (): boolean => {
      // Nodes that were still stopping when the faults ended are down now.
      for (const node of this.nodes)
        if (!node.isTemporary && !this.#nemesis.isDeploying) node.start();
      probe();
      return this.checker.hasConverged();
    };
    const withinMs = healWithinMs + 2 * this.swarm.timings.demoteAfterMs;
    this.later(operatorAfterMs, () => {
      this.#nemesis.resolveConflicts();
      void this.#nemesis.recoverGroup();
    });
    if (await this.#runUntil(withinMs, hasConverged)) this.goals.add("healed");
    else if (this.checker.hasRightlyStopped) this.goals.add("rightly stopped");
    else this.fail(`not healed: ${this.checker.missing()}`);
    return this.nowMs - beganMs;
  }
}

/** True for faults that are left out one by one, so that the others stay the same. */
function isDrawn(kind: FaultKind): boolean {
  return !isLasting(kind) && !laterFaultKinds.some((later) => later === kind);
}

/** A configuration reduced to the limits of a plan. */
function reduced(swarm: Swarm, plan: SimPlan): Swarm {
  const faults = [...swarm.faults].filter(
    (kind) => isDrawn(kind) || plan.without?.includes(kind) !== true,
  );
  return {
    ...swarm,
    nodes: swarm.nodes.slice(0, Math.max(swarm.founders, plan.nodes ?? swarm.nodes.length)),
    faults: new Set(faults),
    chaosMs: Math.min(swarm.chaosMs, plan.chaosMs ?? swarm.chaosMs),
  };
}
