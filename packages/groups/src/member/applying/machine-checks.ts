import type { GroupId, MosaikError } from "@mosaik/primitives";
import type { ProblemReporter, ServiceContext } from "@mosaik/transport";
import type { HashSubject } from "../../peers/frames.ts";
import { GroupDiverged, MigrationFailed, StateUnsupported } from "../../problems.ts";
import type { HashRecord } from "../../raft/log.ts";
import type { MemberId } from "../../raft/membership.ts";
import type { ApplyQueue } from "../../replica/apply-queue.ts";
import { ConsistencyCheck, type ConsistencyPeers } from "../../replica/consistency-check.ts";
import type { ReplayCheck } from "../../replica/replay-check.ts";
import type { Replica } from "../../replica/replica.ts";
import { StateHasher } from "../../replica/state-hasher.ts";

interface MachineChecksInit {
  readonly context: Pick<ServiceContext, "clock" | "diagnostics">;
  readonly facts: { readonly group: GroupId; readonly machine: string };
  readonly peers: ConsistencyPeers;
  readonly replica: Pick<
    Replica<unknown, unknown, unknown, unknown>,
    "position" | "versions" | "results" | "plainState" | "scans" | "fingerprint"
  >;
  readonly queue: Pick<ApplyQueue<unknown>, "push" | "waitingBytes">;
  /** Present if the member stores the hash of its results. */
  readonly replay: ReplayCheck | undefined;
  /** Called if the replay has given other results than the member gave before. */
  readonly refuse: (error: MosaikError) => void;
  /** Called if the member differs from the majority, which makes its stored results worthless. */
  readonly halt: (reason: string) => void;
}

const causes =
  "either the rules have changed without `version` and `previous`, or the machine is not deterministic";

/** Checks that a member's machine does the same as it did before a restart, and as the machines of the others do. */
export class MachineChecks implements Disposable {
  readonly #init: MachineChecksInit;
  readonly #problems: ProblemReporter;
  readonly #comparisons: Readonly<Record<HashSubject, ConsistencyCheck>>;
  readonly #hasher: StateHasher;

  constructor(init: MachineChecksInit) {
    const { context, replica, queue, facts } = init;
    this.#init = init;
    this.#problems = context.diagnostics.problems();
    this.#comparisons = { results: this.#compare("results"), states: this.#compare("states") };
    this.#hasher = new StateHasher({
      replica,
      clock: context.clock,
      isBusy: () => queue.waitingBytes > 0,
      runScans: () => queue.push([]),
      hashed: (record) => {
        this.#problems.clear(StateUnsupported);
        this.#comparisons.states.own(record);
      },
      failed: (error) => {
        const cause = error instanceof Error ? error.message : String(error);
        const message = `the state can be neither saved nor compared, so the log is kept and grows: ${cause}`;
        this.#problems.set(StateUnsupported, facts, message);
      },
    });
  }

  /**
   * False while the state may be wrong. A snapshot would keep a rollback from correcting it, and a member that was sent
   * that snapshot would count as a second opinion.
   */
  get isTrusted(): boolean {
    const { results, states } = this.#comparisons;
    return !this.#init.replay?.isPending && !results.differs && !states.differs;
  }

  /** Called whenever the replica has reached another position, through an entry or a snapshot. */
  advanced(hasAppliedCommands: boolean): void {
    const { replica, replay, refuse } = this.#init;
    const { results } = replica;
    const refusal = replay?.applied(results, hasAppliedCommands);
    if (refusal) return refuse(refusal);
    if (replay?.isPending) return;
    // Before the first command, members with different releases have different initial states.
    if (replica.versions?.hasBegun !== false) this.#hasher.advanced();
    this.#reportMigration(replica.versions?.failed);
    this.#comparisons.results.own(results);
  }

  received(from: MemberId, record: HashRecord & { readonly subject: HashSubject }): void {
    this.#comparisons[record.subject].other(from, record);
  }

  /** Sends the latest hashes again, for a member or observer that has just connected. */
  repeat(): void {
    for (const comparison of Object.values(this.#comparisons)) comparison.repeat();
  }

  [Symbol.dispose](): void {
    for (const part of [...Object.values(this.#comparisons), this.#hasher, this.#problems])
      part[Symbol.dispose]();
  }

  #reportMigration(failed: number | undefined): void {
    if (failed === undefined) return this.#problems.clear(MigrationFailed);
    const message = `\`migrate\` has failed on the way to version ${failed}, so the old rules still apply; the log of the node has its error`;
    this.#problems.set(MigrationFailed, this.#init.facts, message);
  }

  #compare(subject: HashSubject): ConsistencyCheck {
    const { context, peers, facts, halt } = this.#init;
    return new ConsistencyCheck({
      ...peers,
      subject,
      clock: context.clock,
      wrong: (position) => {
        const what = subject === "results" ? "results up to" : "state at";
        halt(`the majority disagrees with its ${what} position ${position}: ${causes}`);
      },
      undecided: (position) => {
        const message = `the ${subject} of the members differ at position ${position}, and no majority agrees: ${causes}`;
        this.#problems.set(GroupDiverged, { ...facts, subject }, message);
      },
      resolved: () => this.#problems.clear(GroupDiverged, { subject }),
    });
  }
}
