import type { Timer } from "@mosaik/primitives";
import { backoffMs, formatBytes } from "@mosaik/primitives/internal";
import type { ServiceContext } from "@mosaik/transport";
import { quotaCalmShare, retryBackoff } from "../../config.ts";
import type { OtherSpace } from "../../engine/head.ts";
import type { QuotaLevel } from "../../engine/quota.ts";
import type { KeyspaceMember } from "./member.ts";

/**
 * Keeps this data node's capacity in the replicated state, where the smallest capacity is the quota, and warns when the
 * data comes near the quota. As the leader, it also removes the capacities of data nodes that are no longer members,
 * and stores the names of the other spaces in the same command.
 */
export class QuotaKeeper {
  readonly #context: ServiceContext;
  readonly #member: KeyspaceMember;
  readonly #otherSpaces: () => OtherSpace[];
  #isBusy = false;
  #isClosed = false;
  #failures = 0;
  #retry: Timer | undefined;
  #warning: { readonly level: QuotaLevel; readonly problem: Disposable } | undefined;

  constructor(context: ServiceContext, member: KeyspaceMember, otherSpaces: () => OtherSpace[]) {
    this.#otherSpaces = otherSpaces;
    this.#context = context;
    this.#member = member;
  }

  /** Call it whenever the overview of the group has changed. */
  review(): void {
    if (this.#isActive && !this.#isBusy) this.#declare();
  }

  get #isActive(): boolean {
    const { group, hasBegun } = this.#member;
    return !this.#isClosed && hasBegun && group.overview.value.online;
  }

  close(): void {
    this.#isClosed = true;
    this.#retry?.cancel();
    this.#warning?.problem[Symbol.dispose]();
  }

  #declare(): void {
    const { group, machine, capacity } = this.#member;
    const { role, members } = group.overview.value;
    const isMember = (peer: string) => members.some((member) => member.peer === peer);
    // A data node that was removed must not undo what the leader has cleaned up.
    if (!isMember(capacity.peer)) return;
    const { capacities } = machine.head.quota;
    const gone = role === "leader" ? capacities.filter(({ peer }) => !isMember(peer)) : [];
    const declared = capacities.find(({ peer }) => peer === capacity.peer);
    const known = role === "leader" ? this.#otherSpaces() : machine.head.otherSpaces;
    const otherSpaces = String(known) === String(machine.head.otherSpaces) ? undefined : known;
    if (declared?.bytes === capacity.bytes && gone.length === 0 && !otherSpaces) return;
    this.#isBusy = true;
    const proceed = (): void => {
      this.#isBusy = false;
      this.review();
    };
    group
      .propose({ kind: "capacity", capacity, gone: gone.map(({ peer }) => peer), otherSpaces })
      .then(
        () => {
          this.#failures = 0;
          proceed();
        },
        (error: unknown) => {
          if (this.#isClosed) return;
          const { clock, log, random } = this.#context;
          log.debug("the capacity of this data node was not stored, and is sent again", { error });
          this.#retry = clock.after(backoffMs(retryBackoff, ++this.#failures, random), proceed);
        },
      );
  }

  /** Call it whenever the state or the status of the member has changed. */
  warn(): void {
    const { log, diagnostics } = this.#context;
    const { quota, head } = this.#member.machine;
    const { level, usedBytes, limitBytes: quotaBytes } = quota;
    const shown = this.#warning?.level ?? "ok";
    if (level === shown || !this.#isActive) return;
    // Data that hovers around a threshold must not flood the log, so a warning ends only well below it.
    const isRising = shown === "ok" || level === "full";
    if (!isRising && usedBytes > quotaBytes * quotaCalmShare[shown]) return;
    this.#warning?.problem[Symbol.dispose]();
    this.#warning = undefined;
    const facts = { usedBytes, quotaBytes, setBy: head.quota.capacities[0]?.peer };
    if (level === "ok") return log.info("the key space has room again", facts);
    const state =
      level === "full"
        ? "is full, so writes that grow the data are refused"
        : "is nearly full, and will refuse writes that grow the data";
    const message =
      `the key space ${state}: it uses ${formatBytes(usedBytes)} of its quota of ${formatBytes(quotaBytes)}. ` +
      "Delete data, or restart the data nodes with a higher quotaBytes (mosaik node --quota)";
    if (level === "full") log.error(message, facts);
    else log.warn(message, facts);
    this.#warning = { level, problem: diagnostics.addProblem(`data.${level}`, message, facts) };
  }
}
