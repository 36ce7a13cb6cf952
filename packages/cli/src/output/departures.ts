import type { Clock, Timer } from "@mosaik/primitives";
import type { DiagnosticEvent } from "@mosaik/transport";
import { formatAddress, peerOfAddress } from "@mosaik/transport/internal";

/** How long a report waits for the departure that would explain it, in milliseconds. */
const holdMs = 10_000;
/** How much earlier than the first report that arrives another node may have noticed the same failure, in milliseconds. */
const noticeMs = 60_000;
/** How long after a node's return others may still report the failure of a dial that they began before it, in milliseconds. */
const lateDialMs = 5_000;
/** The number of absences and of addresses that are remembered, and of reports that wait. */
const keptMax = 4_096;

/** The fact that names the other node, for the events that follow when that node is gone. */
const otherNodes: ReadonlyMap<string, string> = new Map([
  ["connection.closed", "peer"],
  ["dial.failed", "target"],
  ["stream.disconnected", "producer"],
]);

type Report = Pick<DiagnosticEvent, "name" | "at" | "facts">;

/** The time from a peer's departure to its return, in milliseconds since 1970. */
interface Absence {
  readonly peer: string;
  readonly at: number;
  readonly reporters: Set<string>;
  returnedAt: number;
}

/** The peer that has an address, since when the command knows that, and the peer that had the address before. */
interface Owner {
  readonly peer: string;
  readonly since: number;
  readonly former: string | undefined;
}

/** A report that may turn out to follow from the departure of `peer`. */
interface HeldReport {
  readonly peer: string;
  readonly at: number;
  readonly print: () => void;
  readonly timer: Timer;
}

/**
 * Makes one line of a departure, which every node reports, along with the connections that it has lost and the dials
 * that have failed. Those can arrive before the departure, so they wait for it, and are printed late if it does not come.
 */
export class DepartureFilter implements Disposable {
  readonly #clock: Clock;
  readonly #absences: Absence[] = [];
  readonly #held = new Set<HeldReport>();
  readonly #owners = new Map<string, Owner>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Notes whose addresses these are now, because a failed dial may name only the address. */
  learnAddresses(peer: string, addresses: readonly string[]): void {
    for (const address of addresses.map(formatAddress)) {
      const former = this.#owners.get(address)?.peer;
      if (former !== peer) this.#owners.set(address, { peer, since: this.#clock.now(), former });
    }
    for (const oldest of this.#owners.keys()) {
      if (this.#owners.size <= keptMax) break;
      this.#owners.delete(oldest);
    }
  }

  /** Calls `print` now or later, unless the line of a departure stands for the event. */
  add(reporter: string, event: Report, print: () => void): void {
    const { name, facts } = event;
    const at = event.at.getTime();
    const subject = String(facts["peer"]);
    // A peer that was evicted from a full catalog is still running.
    if (name === "peer.departed" && facts["reason"] !== "evicted") {
      if (this.#isNewAbsence(reporter, subject, at)) print();
      return;
    }
    if (name === "peer.discovered") {
      for (const absence of this.#absencesOf(subject, at))
        if (absence.reporters.has(reporter) && at >= absence.at) absence.returnedAt = at;
    }
    const peer = this.#otherNodeOf(event);
    const lateMs = name === "dial.failed" ? lateDialMs : 0;
    if (peer !== undefined && this.#absencesOf(peer, at, lateMs).length > 0) return;
    if (peer === undefined || this.#held.size >= keptMax) print();
    else this.#hold(peer, at, print);
  }

  /** Prints the reports that are still waiting. */
  [Symbol.dispose](): void {
    for (const held of this.#held) {
      this.#drop(held);
      held.print();
    }
  }

  #isNewAbsence(reporter: string, peer: string, at: number): boolean {
    const known = this.#absencesOf(peer, at).find(({ reporters }) => !reporters.has(reporter));
    known?.reporters.add(reporter);
    if (known !== undefined) return false;
    const returnedAt = Number.POSITIVE_INFINITY;
    this.#absences.push({ peer, at, reporters: new Set([reporter]), returnedAt });
    if (this.#absences.length > keptMax) this.#absences.shift();
    for (const held of this.#held)
      if (held.peer === peer && held.at >= at - noticeMs) this.#drop(held);
    return true;
  }

  #absencesOf(peer: string, at: number, lateMs = 0): Absence[] {
    return this.#absences.filter(
      (one) => one.peer === peer && at >= one.at - noticeMs && at < one.returnedAt + lateMs,
    );
  }

  #otherNodeOf({ name, at, facts }: Report): string | undefined {
    const other = facts[otherNodes.get(name) ?? ""];
    if (typeof other !== "string" || facts["reason"] === "idle") return undefined;
    const owner = this.#owners.get(formatAddress(other));
    const isLate = owner !== undefined && at.getTime() < owner.since + lateDialMs;
    const named = /[0-9a-f]{64}/.exec(other)?.[0] ?? peerOfAddress(other);
    return named ?? (isLate ? owner.former : undefined) ?? owner?.peer;
  }

  #hold(peer: string, at: number, print: () => void): void {
    const timer = this.#clock.after(holdMs, () => {
      this.#held.delete(held);
      print();
    });
    const held: HeldReport = { peer, at, print, timer };
    this.#held.add(held);
  }

  #drop(held: HeldReport): void {
    held.timer.cancel();
    this.#held.delete(held);
  }
}
