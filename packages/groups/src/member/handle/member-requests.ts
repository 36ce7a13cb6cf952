import type { Logger, MosaikError } from "@mosaik/primitives";
import { OverloadWatch } from "@mosaik/transport/internal";
import { Carryover } from "../../client/carryover.ts";
import { ClientSessions } from "../../client/client-sessions.ts";
import { type LeaderClient, ReadIndexQueue } from "../../client/leader-client.ts";
import { requestTimeoutMsOf, retryHeartbeats } from "../../config.ts";
import type { RawDefinition } from "../../machine/machine-definition.ts";
import type { PeerLinks } from "../../peers/peer-links.ts";
import type { AnyReplica } from "../../replica/apply-queue.ts";
import type { Applied } from "../../replica/replica.ts";
import type { MemberInit } from "../member-init.ts";
import type { Predecessor } from "../membership/departure.ts";
import { groupsMetrics } from "../monitoring/metrics.ts";
import { commandTime, type GroupStatusSource } from "../monitoring/status.ts";
import type { RaftDriver } from "../raft-driver.ts";

interface MemberRequestsInit<Result>
  extends Pick<MemberInit, "context" | "identity" | "kind" | "limits" | "predecessor"> {
  readonly definition: RawDefinition;
  readonly machine: {
    readonly position: number;
    readonly hasSlowCommands: boolean;
    readonly replica: AnyReplica<Result> & { begin(): void };
  };
  readonly driver: RaftDriver;
  readonly bonds: PeerLinks;
  readonly leaderClient: LeaderClient;
  readonly statusSource: GroupStatusSource;
  readonly log: Logger;
}

type Phase =
  /** Requests wait, and handles still show the predecessor's state. */
  | { readonly state: "carrying-over"; readonly from: Predecessor; readonly carryover: Carryover }
  | { readonly state: "serving" };

/**
 * The commands and strong reads of this node's callers. They outlive a member that retires. Its successor first
 * carries over the commands of the former log and catches up, and only then sends the requests that are waiting.
 */
export class MemberRequests<Result> {
  readonly commands: ClientSessions<Result>;
  readonly reads: ReadIndexQueue;
  readonly #init: MemberRequestsInit<Result>;
  readonly #serving = Promise.withResolvers<void>();
  #phase: Phase;

  constructor(init: MemberRequestsInit<Result>) {
    const { context, identity, limits, predecessor } = init;
    const { peer, clock, random, meter } = context;
    const retryMs = retryHeartbeats * limits.heartbeatMs;
    this.#init = init;
    if (predecessor) {
      this.commands = predecessor.commands;
      this.reads = predecessor.reads;
      const carryover = this.#createCarryover(predecessor, retryMs);
      this.#phase = { state: "carrying-over", from: predecessor, carryover };
    } else {
      const timing = { clock, retryMs, timeoutMs: requestTimeoutMsOf(limits) };
      const recordDuration = commandTime(meter, identity.id);
      const overload = watchOverload(init);
      this.commands = new ClientSessions({ ...timing, peer, random, recordDuration, overload });
      this.reads = new ReadIndexQueue(timing);
      this.#phase = { state: "serving" };
      this.#serving.resolve();
    }
  }

  get isServing(): boolean {
    return this.#phase.state === "serving";
  }

  /** Resolves when handles may show this member's state, which is at once unless it has a predecessor. */
  get serving(): Promise<void> {
    return this.#serving.promise;
  }

  /** True if commands from another instance have not taken effect here yet. */
  get bringsCommands(): boolean {
    return this.#carryover?.isPending === true;
  }

  /** Sends the requests through this member from now on. */
  start(): void {
    const { machine, bonds, leaderClient } = this.#init;
    const route = {
      position: () => machine.position,
      isOpen: () => leaderClient.isOpen && this.isServing,
      whyNoGroup: () => this.#whyNoGroup(),
    };
    this.commands.connect({
      ...route,
      isCongested: () => bonds.isCongested,
      hasSlowCommands: () => machine.hasSlowCommands,
      replica: machine.replica,
      submit: (entries, answered) => leaderClient.submit(entries, answered),
    });
    this.reads.connect({ ...route, ask: (answered) => leaderClient.read(answered) });
  }

  /** Disconnects the requests from this member, and returns them with what a successor has to carry over. */
  retire(keepsCommands: boolean, error?: MosaikError): Omit<Predecessor, "hadDuplicate"> {
    const { commands, reads } = this;
    const { driver, machine } = this.#init;
    commands.connect(undefined);
    reads.connect(undefined);
    if (!keepsCommands) commands.abandon(error);

    const { term, instance } = driver.status;
    const logs = keepsCommands ? [driver.entries(1, Number.MAX_SAFE_INTEGER)] : [];
    let { position } = machine;
    if (this.#phase.state === "carrying-over") {
      // The successor inherits what this member has not finished.
      const { from } = this.#phase;
      logs.unshift(...from.logs);
      if (from.instance === instance) position = Math.max(position, from.position);
    }
    return { commands, reads, logs, term, instance, position };
  }

  stopCarryover(): void {
    this.#carryover?.close();
  }

  /** Fails all pending requests. */
  close(error: MosaikError): void {
    this.commands.close(error);
    this.reads.close(error);
  }

  /** Called when the way to the leader has changed. */
  routeChanged(): void {
    this.#carryover?.look();
    this.commands.routeChanged();
    this.reads.routeChanged();
  }

  /** Called when the machine has applied an entry with commands. */
  applied(applied: Applied<Result>): void {
    this.#carryover?.applied(applied);
    this.commands.applied(applied);
  }

  /** Called when the machine has applied a batch of entries or restored a snapshot. */
  advanced(): void {
    this.reads.advanced();
    this.#carryover?.look();
  }

  #whyNoGroup(): string | undefined {
    const { obstacle, mixedWith } = this.#init.driver.status;
    return this.#init.kind === "observer" || mixedWith !== undefined ? obstacle : undefined;
  }

  get #carryover(): Carryover | undefined {
    return this.#phase.state === "carrying-over" ? this.#phase.carryover : undefined;
  }

  #createCarryover(predecessor: Predecessor, retryMs: number): Carryover {
    const { context, definition, kind, machine, leaderClient } = this.#init;
    return new Carryover({
      clock: context.clock,
      definition,
      logs: predecessor.logs,
      isCarried: (session) => kind !== "observer" || predecessor.commands.has(session),
      replica: machine.replica,
      retryMs,
      isOpen: () => leaderClient.isOpen,
      isCurrent: () => this.#hasCaughtUpWith(predecessor),
      // The carryover needs no answer, because it sees the commands when they are applied.
      submit: (commands) => leaderClient.submit(commands, () => {}),
      over: (applied, loss) => this.#beginServing(applied, loss),
    });
  }

  /** True if readers can switch to this member without seeing an older state than before. */
  #hasCaughtUpWith(predecessor: Predecessor): boolean {
    const { driver, kind, machine } = this.#init;
    const { instance, startIndex } = driver.status;
    if (instance === predecessor.instance && machine.position < predecessor.position) return false;
    if (kind !== "observer") return true;
    // An observer carries over only its own commands, so it waits for all that was committed when it joined.
    return startIndex !== undefined && machine.position >= startIndex;
  }

  #beginServing(applied: number, loss: string | undefined): void {
    const { context, machine, statusSource, log } = this.#init;
    this.#phase = { state: "serving" };
    machine.replica.begin();
    this.#serving.resolve();
    this.commands.resume();
    this.routeChanged();
    if (applied > 0) log.info("commands of another instance took effect here", { applied });
    if (loss === undefined) return;
    log.warn(loss);
    statusSource.raiseAlarm(context.peer, "data-loss", loss);
  }
}

function watchOverload<Result>({ context, identity, definition }: MemberRequestsInit<Result>) {
  const subject = `group ${definition.name} (${identity.id.slice(0, 8)})`;
  const watch = new OverloadWatch(context.clock, context.diagnostics.problems(), subject);
  const refused = context.meter.counter(groupsMetrics.refused, identity.id);
  return {
    refuse(): void {
      refused.add();
      watch.refuse();
    },
    [Symbol.dispose]: () => watch[Symbol.dispose](),
  };
}
