import { type Clock, isMosaikError } from "@mosaik/primitives";
import { sleep, waitAtMost } from "@mosaik/primitives/internal";
import { movePollMs, requestTimeoutMs } from "../config.ts";
import { type Subject, type SubjectLocation, subjectOf, unitOf } from "../engine/spaces/names.ts";
import { type MoveNotice, movingError } from "../engine/spaces/subject-location.ts";
import { ByteBudget, collectionsOf, isOfOneCollection, type RoutedWrite } from "./requests.ts";
import type { WriteSession } from "./write-session.ts";

/** What a rerouter needs from the client of its space, and from the client of all spaces. */
export interface RerouterHost {
  readonly clock: Clock;
  readonly space: string;
  readonly session: WriteSession;
  locate(subject: Subject): Promise<SubjectLocation>;
  /** Claims a name for this space, and returns its owner. */
  claim(subject: Subject): Promise<string>;
  /** The space that a referral leads to. It is another if the one that it names has passed the subject on, and is gone. */
  follow(subject: Subject, space: string): Promise<string>;
  /** From now on, the calls for this subject go to that space. */
  relocate(subject: Subject, space: string): void;
  /** Sends a write to wherever its subjects are now. */
  submit(write: RoutedWrite): void;
}

/**
 * Keeps the writes that a space has refused because of a move, and sends them on when the move is over or called off.
 * They fail only if the move makes no progress for ten seconds (or a longer `writeTimeoutMs`), or if their own
 * timeout ends.
 * It does the same for the writes to a name that the space does not own, which it claims meanwhile.
 *
 * Only a write that was refused, or never sent, comes here, so none is applied twice. The writes to one collection keep
 * their order by three rules:
 *
 * 1. After a refusal, the session sends nothing new until all its frames are answered. Those frames are refused too,
 *    even if the move has been called off meanwhile: see `WriteFrame.placedAfter`.
 * 2. From then on, it passes every write to that collection here instead of sending it.
 * 3. The client switches to the new space only in the step that sends these writes on.
 */
export class WriteRerouter {
  readonly #host: RerouterHost;
  readonly #budget = new ByteBudget();
  #writes: RoutedWrite[] = [];
  /** The subjects of those writes and of the redirections, by their units, with their new space once it is known. */
  readonly #subjects = new Map<string, { readonly subject: Subject; movedTo?: string }>();
  /** Each is done once the client has switched, before any write is sent on. */
  readonly #redirections: { readonly unit: string; done(): void }[] = [];
  /** What the space has last said about the progress of its move. It takes part in one move at a time. */
  #progressAt = 0;
  /** The claims that are under way, by their units. A slow default space must not hold up the other subjects. */
  readonly #claims = new Set<string>();
  /** The errors of the claims that have failed since the last release, by their units. */
  readonly #failures = new Map<string, unknown>();
  #isRunning = false;
  #mustDrain = false;

  constructor(host: RerouterHost) {
    this.#host = host;
  }

  /** Whether a write must not overtake those that wait here. */
  holdsUp(write: RoutedWrite): boolean {
    return (
      this.#subjects.size > 0 && subjectsOf(write).some((one) => this.#subjects.has(unitOf(one)))
    );
  }

  /** Takes a write that was refused, or one that this rerouter {@link holdsUp}. */
  add(write: RoutedWrite, refusal?: MoveNotice): void {
    write.heldSinceMs ??= this.#host.clock.monotonic();
    // It may hold up a further collection, whose earlier writes are still under way.
    this.#mustDrain ||= !isOfOneCollection(write);
    try {
      this.#keep(write);
    } catch (error) {
      write.failed(error);
    }
    // A refusal names only the owner of a companion, while the grant of this node may name the companion.
    if (refusal !== undefined) this.#note(refusal.subject, refusal.movedTo);
    void this.#run();
  }

  /** Switches the client to the space that a read or a watch was referred to, and then calls `done`. */
  redirect(subject: Subject, space: string, done: () => void): void {
    this.#note(subject, space);
    this.#redirections.push({ unit: unitOf(subject), done });
    this.#host.session.drain();
    void this.#run();
  }

  #keep(write: RoutedWrite): void {
    this.#budget.take(write);
    this.#writes.push(write);
    for (const subject of subjectsOf(write)) this.#note(subject, undefined);
  }

  #note(subject: Subject, movedTo: string | undefined): void {
    const unit = unitOf(subject);
    if (movedTo !== undefined) this.#subjects.set(unit, { subject, movedTo });
    else if (!this.#subjects.has(unit)) this.#subjects.set(unit, { subject });
  }

  async #run(): Promise<void> {
    if (this.#isRunning) return;
    this.#isRunning = true;
    const { clock, session } = this.#host;
    while (this.#subjects.size > 0) {
      const free = await this.#ask();
      while (this.#mustDrain || session.isDraining) {
        if (this.#mustDrain) session.drain();
        this.#mustDrain = false;
        await session.drained();
      }
      this.#release(free);
      if (this.#subjects.size > 0) await sleep(clock, movePollMs);
    }
    this.#isRunning = false;
  }

  /** Finds out which subjects have moved, and returns the units of those that this space serves. */
  async #ask(): Promise<Set<string>> {
    const free = new Set<string>();
    const asking = [...this.#subjects].map(async ([unit, { subject, movedTo }]) => {
      if (this.#claims.has(unit) || this.#failures.has(unit)) return;
      try {
        const answer =
          movedTo === undefined
            ? await this.#host.locate(subject)
            : ({ kind: "moved", space: movedTo } as const);
        if (answer.kind === "moved")
          this.#note(subject, await this.#host.follow(subject, answer.space));
        else if (answer.kind === "moving") this.#noteProgress(answer.progressAt);
        else if (answer.kind === "absent" && answer.claim && answer.claim !== "owned")
          await waitAtMost(this.#host.clock, movePollMs, this.#claim(subject, free));
        else free.add(unit);
      } catch (error) {
        // The writes themselves will meet an error that lasts, and report it.
        if (!isMosaikError(error) || !error.retryable) free.add(unit);
      }
    });
    await Promise.all(asking);
    return free;
  }

  #noteProgress(progressAt: number): void {
    if (progressAt === this.#progressAt) return;
    this.#progressAt = progressAt;
    const nowMs = this.#host.clock.monotonic();
    for (const write of this.#writes) write.heldSinceMs = nowMs;
  }

  /** If the claim ends after `free` has been used, the next round finds that the space owns the name. */
  async #claim(subject: Subject, free: Set<string>): Promise<void> {
    const unit = unitOf(subject);
    this.#claims.add(unit);
    try {
      const owner = await this.#host.claim(subject);
      if (owner === this.#host.space) free.add(unit);
      else this.#note(subject, owner);
    } catch (error) {
      this.#failures.set(unit, error);
    }
    this.#claims.delete(unit);
    void this.#run();
  }

  /** Nothing here may be awaited, or a new write could overtake the old ones. */
  #release(free: ReadonlySet<string>): void {
    const { session, clock } = this.#host;
    session.divertWaiting();
    const frozen = new Map<string, Subject>();
    for (const [unit, { subject, movedTo }] of this.#subjects)
      if (movedTo === undefined && !free.has(unit) && !this.#failures.has(unit))
        frozen.set(unit, subject);
    this.#spread(frozen);
    for (const [unit, { subject, movedTo }] of this.#subjects) {
      // What has moved, but shares a write with something frozen, is switched only when that write leaves.
      if (movedTo !== undefined && frozen.has(unit)) continue;
      if (movedTo !== undefined) this.#host.relocate(subject, movedTo);
      this.#subjects.delete(unit);
    }
    for (const redirection of this.#redirections.splice(0)) {
      if (frozen.has(redirection.unit)) this.#redirections.push(redirection);
      else redirection.done();
    }
    const nowMs = clock.monotonic();
    for (const write of this.#writes.splice(0).sort(byCallOrder)) {
      this.#budget.give(write);
      const subjects = subjectsOf(write);
      const [first] = subjects;
      if (first === undefined || write.signal?.aborted) continue;
      const blocking = subjects.find((subject) => frozen.has(unitOf(subject)));
      const units = subjects.map(unitOf);
      const failure = units.map((unit) => this.#failures.get(unit)).find(Boolean);
      // A claim has time limits of its own, and its error names the cause.
      const isClaiming = units.some((unit) => this.#claims.has(unit));
      const limitMs = Math.max(write.timeoutMs, requestTimeoutMs);
      const isStalled = !isClaiming && nowMs >= (write.heldSinceMs ?? nowMs) + limitMs;
      if (failure !== undefined) write.failed(failure);
      else if (isStalled || (blocking !== undefined && write.deadline?.aborted))
        write.failed(movingError(blocking ?? first));
      else if (blocking === undefined) this.#host.submit(write);
      else this.#keep(write);
    }
    this.#failures.clear();
  }

  /**
   * Adds the subjects that share a write with a frozen one. Even their earlier writes have to stay: the session would
   * pass them back, and they would then stand behind the later ones.
   */
  #spread(frozen: Map<string, Subject>): void {
    const shared = this.#writes.map(subjectsOf).filter((subjects) => subjects.length > 1);
    for (let size = 0; size < frozen.size; ) {
      size = frozen.size;
      for (const subjects of shared) {
        if (!subjects.some((one) => frozen.has(unitOf(one)))) continue;
        for (const subject of subjects) frozen.set(unitOf(subject), subject);
      }
    }
  }
}

/** A later part of a series may have come here while an earlier part was still on its way to being refused. */
function byCallOrder(a: RoutedWrite, b: RoutedWrite): number {
  return a.position - b.position || (a.part?.index ?? 0) - (b.part?.index ?? 0);
}

function subjectsOf({ calls }: RoutedWrite): Subject[] {
  return collectionsOf(calls).map(subjectOf);
}
