import { isMosaikError } from "@mosaik/primitives";
import type { GroupMember, GroupStatus, MemberId } from "../../src/index.ts";
import type { RegistersGroup } from "./application.ts";
import type { Version } from "./history.ts";
import type { SimNode } from "./node.ts";
import type { Simulation } from "./simulation.ts";

/** Errors that a node may log once its disk has failed. */
const diskErrors = ["the storage failed; the member stops", "taking a snapshot failed"];

/**
 * Entries at the end of a log that may be lost without notice: a damaged last record looks like one
 * that was never written completely.
 */
const unprovenMax = 50;
/** Time after joining in which all entries of a member may be in one record, ms. */
const freshMs = 1_000;

/**
 * Upper limit for terms without a leader in a run of a group with disks: few elections may fail.
 */
const leaderlessTermsMax = 20;

/**
 * Checks the invariants of a run through the public API of the members: one leader per term, terms
 * that never go back, one history, no member that halts without a cause, no two clones that both go on,
 * and one converged group at the end.
 */
export class InvariantChecker {
  /** True once the faults may have taken the data of most voters: safety is still required. */
  mayStop = false;
  readonly #sim: Simulation;
  /** The leader of each term, by instance and term. */
  readonly #leaders = new Map<string, string>();
  /** The time at which the member of each node joined, or got its first entries after that. */
  readonly #joinedAtMs = new Map<SimNode, number>();
  /** The last status of each member. */
  readonly #statusOf = new Map<RegistersGroup, GroupStatus>();
  /** Members whose data was lost. */
  readonly #lost = new Set<MemberId>();
  /** The latest member id of each node. */
  readonly #memberOf = new Map<SimNode, MemberId>();
  /** The last index that each process has had of each instance of the group, as long as it runs. */
  readonly #held = new Map<SimNode, Map<string, number>>();
  /** The last index of each damaged log, before the damage. */
  readonly #damaged = new Map<SimNode, number>();
  /** Members that took entries although their node knew of another one with its identity. */
  readonly #despiteTwin = new Set<RegistersGroup>();
  /** The highest term at the time when all data was lost. */
  #lostTerm = 0;
  /** Instances seen since all data was lost last. */
  #instances = new Set<string>();
  /** Upper limit for the number of histories: one more each time that all data is lost. */
  #bootstraps = 1;
  #forks = 0;
  /** True if later reads must see every acknowledged command. */
  #isOrderKnown = true;

  constructor(sim: Simulation) {
    this.#sim = sim;
  }

  /** Checks the log of a node that has joined: damage must not go unnoticed. */
  joined(node: SimNode, { me, status }: RegistersGroup): void {
    this.#joinedAtMs.set(node, this.#sim.nowMs);
    const former = this.#memberOf.get(node);
    this.#memberOf.set(node, me);
    if (node.isDamaged && former !== undefined && former !== me) {
      this.#sim.goals.add("damage found");
      this.#lost.add(former);
      this.#damaged.delete(node);
      node.isDamaged = false;
      return;
    }
    const { lastPosition } = status.value;
    const before = this.#damaged.get(node) ?? 0;
    this.#damaged.delete(node);
    if (!node.isDamaged || lastPosition >= before - unprovenMax) return;
    this.#sim.fail(`${node.name} accepts a damaged log: ${lastPosition} of ${before} entries`);
  }

  /**
   * Called before the log of a running node is damaged. A member that has just joined may have its
   * whole log in the last record, which looks like one that was never acknowledged: then its leader
   * finds out that it has less than it had confirmed.
   */
  damaged(node: SimNode): void {
    const isFresh = this.#sim.nowMs - (this.#joinedAtMs.get(node) ?? 0) < freshMs;
    this.#damaged.set(node, isFresh ? 0 : (node.group?.status.value.lastPosition ?? 0));
  }

  /** Called when a node's process has ended. */
  ended(node: SimNode, group: RegistersGroup | undefined): void {
    if (group && !node.plan.durable) this.#lost.add(group.me);
    if (!node.plan.durable) this.#memoryLost(node);
    const { nodes } = this.#sim;
    const isKept = nodes.some(({ plan, group }) => {
      if (plan.participation === "observer") return false; // its data is a copy of that of others
      return plan.durable || group?.status.value.instance;
    });
    if (!isKept && this.#instances.size > 0) this.#allLost();
  }

  /** Data in memory is gone with the last process that had it. */
  #memoryLost(node: SimNode): void {
    const held = this.#held.get(node)?.keys() ?? [];
    this.#held.delete(node);
    const others = [...this.#held.values()];
    for (const instance of held) {
      const last = Math.max(0, ...others.map((one) => one.get(instance) ?? 0));
      this.#sim.ledger.forgetAfter(instance, last);
    }
  }

  /** Called when a disk was lost. */
  wiped(node: SimNode): void {
    const member = this.#memberOf.get(node);
    if (member !== undefined) this.#lost.add(member);
  }

  /**
   * Called when all permanent nodes were stopped at once: data in memory may be lost, even if
   * temporary nodes are left.
   */
  restartedAll(): void {
    if (this.#sim.nodes.some(({ plan }) => plan.durable)) return;
    this.#sim.ledger.forget();
    this.#isOrderKnown = false;
  }

  /** Checks a new status of a member. */
  statusChanged(node: SimNode, group: RegistersGroup, status: GroupStatus): void {
    const { me } = group;
    const { role, term, instance, state, conflicts, lastPosition } = status;
    if (state === "halted") this.#halted(node, status);
    if (conflicts.length > 0) this.#conflictSeen(node, conflicts);
    this.#memberOf.set(node, me);
    const hadEntries = (this.#statusOf.get(group)?.lastPosition ?? 0) > 0;
    if (!hadEntries) this.#joinedAtMs.set(node, this.#sim.nowMs);
    if (instance !== "" && node.plan.participation !== "observer") {
      const held = this.#held.get(node) ?? new Map<string, number>();
      this.#held.set(node, held.set(instance, Math.max(lastPosition, held.get(instance) ?? 0)));
    }
    const before = this.#statusOf.get(group);
    if (before?.instance === instance && term < before.term) {
      this.#sim.fail(`${node.name} goes back from term ${before.term} to ${term}`);
    }
    this.#statusOf.set(group, status);
    if (!node.knowsTwin) this.#despiteTwin.delete(group);
    else if (before?.online && lastPosition > before.lastPosition)
      this.#wentOnDespiteTwin(node, group);
    if (role !== "leader") return;
    this.#instances.add(instance);
    const key = `${instance}/${term}`;
    const leader = this.#leaders.get(key);
    const own = `${me} on ${node.name}`; // a clone has the same id
    if (leader === undefined) this.#leaders.set(key, own);
    else if (leader !== own)
      this.#sim.fail(`two leaders in term ${term} of instance '${instance}'`);
  }

  /** Called when two members applied different commands after the same version. */
  forked({ number, position, children }: Version): void {
    if (number === 0 && ++this.#forks < this.#bootstraps) {
      const term = children.at(-1)?.term ?? 0;
      if (term > this.#lostTerm || this.#sim.swarm.faults.has("clock-step")) return;
      return this.#sim.fail(
        `terms go back, from ${this.#lostTerm} to ${term}: they are fencing tokens`,
      );
    }
    if (this.#mayFork) this.#sim.goals.add("two histories");
    else this.#sim.fail(`members apply different commands after position ${position}`);
  }

  /** Called when a node logs an error. */
  errorLogged(node: SimNode, message: string, facts: unknown): void {
    if (diskErrors.includes(message) && node.hadDiskFault) return;
    this.#sim.fail(`${node.name} logs an error: ${message} ${describe(facts)}`);
  }

  /** Called when a node sets its data aside. No crash and no failed call may look like damage. */
  damageFound(node: SimNode, facts: unknown): void {
    if (this.#sim.twinsOf(node).some(({ wasDamaged }) => wasDamaged)) return;
    this.#sim.fail(`${node.name} finds damage on an intact disk: ${describe(facts)}`);
  }

  /** Called when a storage cannot be opened. */
  storageOpenFailed(node: SimNode, error: unknown): void {
    if (node.hadDiskFault) return;
    if (node.hasTwin && isMosaikError(error, "STORAGE_LOCKED")) {
      return void this.#sim.goals.add("shared disk refused");
    }
    const cause = error instanceof Error ? error.cause : undefined;
    this.#sim.fail(`${node.name} cannot open its storage: ${describe({ error, cause })}`);
  }

  /** The leader with the highest term. */
  get leader(): SimNode | undefined {
    const leads = this.#sim.nodes.filter(({ group }) => group?.status.value.role === "leader");
    return leads.sort((a, b) => termOf(b) - termOf(a))[0];
  }

  /**
   * True if the group survives the loss of the data of these nodes: a majority of the voters keeps
   * its data, and no change of the voters is in progress.
   */
  canLose(...nodes: readonly SimNode[]): boolean {
    const { leader } = this;
    if (!leader?.group) return false;
    const voters = votersOf(leader.group.status.value.members);
    const names = voters.map(({ id }) => id).join();
    const running = this.#sim.nodes.filter(({ group }) => group?.status.value.online);
    const agree = running.every(
      ({ group }) =>
        votersOf(group?.status.value.members ?? [])
          .map(({ id }) => id)
          .join() === names,
    );
    if (!agree) return false;
    const leaving = this.#sim.nodes.filter(({ isStopping }) => isStopping);
    const gone = new Set([...nodes, ...leaving].map((node) => this.#memberOf.get(node)));
    const kept = voters.filter(({ id, kind }) => {
      const isHere = running.some(({ group }) => group?.me === id);
      return kind === "data" && isHere && !this.#lost.has(id) && !gone.has(id);
    });
    return kept.length * 2 > voters.length;
  }

  /**
   * Members in memory that cannot move to the older instance of the group: their log begins with a
   * snapshot, so their acknowledged commands cannot be proposed there again. An operator must
   * decide.
   */
  get unmergeable(): SimNode[] {
    const { nodes, swarm } = this.#sim;
    const { snapshotEntries = Number.POSITIVE_INFINITY } = swarm.limits;
    const instances = nodes.flatMap(({ group }) => group?.status.value.instance || []);
    const [oldest] = instances.sort();
    return nodes.filter(({ group, plan }) => {
      const status = group?.status.value;
      if (!status || plan.durable || status.instance === oldest) return false;
      return status.conflicts.length > 0 && status.applied >= snapshotEntries;
    });
  }

  /** Called when an operator gives up the data of an instance. */
  dataGivenUp(): void {
    this.#sim.goals.add("operator decided");
    this.#sim.ledger.forget();
    this.#isOrderKnown = false;
  }

  /** True if every permanent node is online. */
  isOnline(): boolean {
    return this.#sim.nodes.every(
      ({ group, isTemporary }) => isTemporary || group?.status.value.online,
    );
  }

  /** True if all running nodes are members of one group, and have its whole log. */
  hasConverged(): boolean {
    return this.missing() === undefined;
  }

  /** The first reason why the group has not converged; absent if it has. */
  missing(): string | undefined {
    const { nodes, probed } = this.#sim;
    const running = nodes.filter(({ isUp, isTemporary }) => isUp || !isTemporary);
    const [first] = running.flatMap(({ group }) => group ?? []);
    const expected = first?.status.value;
    for (const { name, group, application } of running) {
      const status = group?.status.value;
      if (!status || !expected) return `${name} has not joined`;
      if (!status.online) return `${name} is not online`;
      if (status.instance !== expected.instance) return `${name} is in another instance`;
      const isProbed = application && probed.has(application);
      if (!isProbed) return `${name} has no acknowledged command`;
      if (status.applied !== expected.applied) return `${name} is behind`;
      if (!status.settled) return `${name} is not settled`;
    }
    const members = new Set(running.map(({ group }) => group?.me));
    const gone = expected?.members.find(({ id, durable }) => !durable && !members.has(id));
    return gone && `${this.#sim.nameOf(gone.id)} is gone, but still a member`;
  }

  /**
   * True if the group has no leader because a disk was lost while another member had to distrust its
   * own: only an operator can decide which data to go on with.
   */
  get hasRightlyStopped(): boolean {
    const isSuspicious = ({ group }: SimNode): boolean =>
      group?.status.value.reason?.includes("its key was used twice") === true;
    return this.mayStop && !this.leader && this.#sim.nodes.some(isSuspicious);
  }

  /** Checks the answers of a group that has stopped, against the latest state that a member had. */
  checkStoppedState(): void {
    const { versions } = this.#sim.history;
    this.#checkHistory(versions.reduce((a, b) => (b.position > a.position ? b : a)));
  }

  /** Checks states, histories and answers once the group has converged. */
  async checkFinalState(): Promise<void> {
    const { history, nodes } = this.#sim;
    const groups = nodes.flatMap(({ group }) => group ?? []);
    const answers = await Promise.all(groups.map((group) => group.query("read", 0)));
    const versions = new Set(answers.map(({ value }) => value.version));
    if (versions.size !== 1) return this.#sim.fail("members of one group have different states");
    const [last = 0] = versions;
    this.#checkHistory(history.at(last));
    const terms = Math.max(...groups.map((group) => group.status.value.term));
    const leaderless = terms - this.#leaders.size;
    if (!this.#mayFork && leaderless > leaderlessTermsMax) {
      this.#sim.fail(`${leaderless} of ${terms} terms had no leader`);
    }
    if (this.#leaders.size >= 3) this.#sim.goals.add("three leaders");
  }

  #checkHistory(last: Version): void {
    const { history, ledger } = this.#sim;
    const path = history.pathTo(last);
    const violation = ledger.violationIn(path);
    if (violation) return this.#sim.fail(violation);
    if (this.#instances.size > 1 || !this.#isOrderKnown) return;
    const disorder = ledger.orderViolationIn(history.root, path);
    if (disorder) this.#sim.fail(disorder);
  }

  /**
   * True if several instances are legal for a while: members without a disk forget their promises.
   */
  get #mayFork(): boolean {
    return this.#sim.nodes.some(({ plan }) => !plan.durable);
  }

  /** Called when every copy of the data is lost: the group may be bootstrapped again. */
  #allLost(): void {
    this.#sim.trace(() => "all data of the group is lost: it may be bootstrapped again");
    this.#sim.ledger.forget();
    this.#lostTerm = Math.max(...this.#sim.history.versions.map(({ term }) => term));
    this.#instances = new Set();
    this.#bootstraps++;
    this.#sim.goals.add("bootstrapped again");
  }

  #wentOnDespiteTwin(node: SimNode, group: RegistersGroup): void {
    this.#despiteTwin.add(group);
    for (const { name, group: other, knowsTwin } of this.#sim.twinsOf(node)) {
      if (other === undefined || other === group || !knowsTwin) continue;
      if (!this.#despiteTwin.has(other) || !other.status.value.online) continue;
      this.#sim.fail(`${node.name} and ${name} know of each other, and both go on as members`);
    }
  }

  #halted(node: SimNode, { reason, haltedBy }: GroupStatus): void {
    if (reason?.startsWith("another node with the secret key") && node.hasTwin) {
      return void this.#sim.goals.add("duplicate stopped");
    }
    if (haltedBy === "check" || haltedBy === "entry" || !node.hadDiskFault) {
      this.#sim.fail(`${node.name} halts: ${reason}`);
    }
    this.#sim.goals.add("storage failed");
  }

  #conflictSeen(node: SimNode, conflicts: readonly string[]): void {
    this.#sim.goals.add("instances met");
    if (!this.#mayFork) this.#sim.fail(`${node.name} meets another instance: ${conflicts.join()}`);
  }
}

function termOf({ group }: SimNode): number {
  return group?.status.value.term ?? 0;
}

function votersOf(members: readonly GroupMember[]): GroupMember[] {
  return members.filter(({ voting }) => voting);
}

function describe(facts: unknown): string {
  return JSON.stringify(facts, (_, value: unknown) =>
    value instanceof Error
      ? `${isMosaikError(value) ? value.code : value.name}: ${value.message}${value.cause ? ` (${value.cause})` : ""}`
      : value,
  );
}
