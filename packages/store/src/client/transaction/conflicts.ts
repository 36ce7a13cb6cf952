import { MosaikError } from "@mosaik/primitives";
import { type BackoffPolicy, backoffMs } from "@mosaik/primitives/internal";
import {
  conflictPauseAttemptsMax,
  conflictPauseMsMax,
  lineLimits,
  lossesBeforeReserving,
  lossesBeforeReservingAll,
  reservationLimits,
  reservationMs,
  turnLimits,
} from "../../config.ts";
import type { CollectionKeys } from "../../engine/head.ts";
import { bytesOfKeys } from "../../engine/reservations.ts";
import { allKeys, spanOf } from "../../engine/transaction/range-set.ts";
import type { KeyspaceClient } from "../client.ts";
import type { Attempt, ReadingIncrement } from "./attempt.ts";
import type { LostAttempt } from "./commit.ts";
import type { Retry, ScheduledAttempt } from "./line.ts";

/** The conflicts of a transaction so far, from which follows how it tries again. */
export class Conflicts {
  count = 0;
  readonly #client: KeyspaceClient;
  readonly #timeoutMs: number;
  /**
   * Only these lead to a reservation. A commit under a reservation overtakes the other writes of its client, and a lost
   * commit proves that those from before the transaction have been applied.
   */
  #lostCommits = 0;
  #last: MosaikError | undefined;
  /** Set if one of them was about a key that an increment had read. */
  #increment: ReadingIncrement | undefined;
  #reads: Retry["reads"] | undefined;
  /** The keys on which its slow attempts have lost. */
  #lostKeys: readonly CollectionKeys[] = [];

  constructor(client: KeyspaceClient, timeoutMs: number) {
    this.#client = client;
    this.#timeoutMs = timeoutMs;
  }

  /** Counts a lost attempt whose callback had ended after `ranMs`, and plans the next one. */
  add(scheduled: ScheduledAttempt, loss: LostAttempt, ranMs: number): Retry {
    const { attempt, startedMs, round, reservation } = scheduled;
    const { clock, random } = this.#client.context;
    this.count++;
    if (loss.isOfCommit) this.#lostCommits++;
    this.#last = loss.conflict;
    this.#increment ??= attempt.incrementBehind(loss.conflict);
    // An attempt that was cut short has not made all its reads.
    this.#reads = (attempt.conflict && round && this.#reads) ?? attempt.reads("all");
    const backoff = conflictBackoff(clock.monotonic() - startedMs, this.#timeoutMs);
    const [first] = attempt.collections;
    const isSlow = ranMs >= turnLimits.shortestMs && ranMs < turnLimits.longestMs;
    if (isSlow) {
      const keys = [...this.#lostKeys, ...keysOfConflict(attempt, loss.conflict)];
      this.#lostKeys = keys.slice(-turnLimits.keptLosses);
    }
    // A reservation that runs out before the commit would delay others for nothing. That may just have happened to an
    // attempt that has lost in spite of one, so it tries a turn next.
    const fitsReservation = ranMs < reservationMs && !(isSlow && reservation !== undefined);
    return {
      reads: this.#reads,
      wanted: fitsReservation ? keysToReserve(attempt, this.#lostCommits) : [],
      ranMs,
      isSlow,
      turn:
        isSlow && this.count >= turnLimits.losses
          ? { keys: this.#lostKeys, written: attempt.writtenKeys(), ranMs }
          : undefined,
      home: first === undefined ? this.#client.inSpace() : this.#client.at(first),
      pauseMs: backoffMs(backoff, this.count, random),
      mayOvertake: this.#lostCommits > 0,
      mustLead: loss.mustLead || this.count >= lineLimits.conflicts,
    };
  }

  /** The error of the transaction when its time is up. */
  timedOut(): MosaikError {
    const [count, last, timeoutMs] = [this.count, this.#last, this.#timeoutMs];
    if (last === undefined) {
      const message = `the transaction did not finish within ${timeoutMs} ms, and nothing was written; raise timeoutMs`;
      return new MosaikError("TIMEOUT", message, { detail: "no-effect" });
    }
    const remedy = remedyFor(this.#increment);
    const message =
      `the transaction conflicted with other writes ${count} times in ${timeoutMs} ms, and nothing was written ` +
      `(${last.message}). ${remedy}. Keep its callback under ${reservationMs} ms, and check that it writes only ` +
      "through tx.open()";
    const data = { collection: last.data["collection"], conflicts: count };
    return new MosaikError("CONFLICT", message, { cause: last, data });
  }
}

function remedyFor(increment: ReadingIncrement | undefined): string {
  switch (increment?.method) {
    case "increment":
      return "increment() reads its key, so call incrementAtCommit() if you do not need the result";
    case "incrementAtCommit":
      return `incrementAtCommit() has to read its key, because the data nodes cannot enforce a rule of the schema of "${increment.name}": state that rule as bounds, such as min(0)`;
    case undefined:
      return "Let it read less of what others change";
  }
}

/** The key of a conflict. That of a range or a size names none, so all keys that were used in its collection count. */
function keysOfConflict(attempt: Attempt, { data }: MosaikError): CollectionKeys[] {
  const { collection, encodedKey } = data;
  if (typeof collection === "string" && typeof encodedKey === "string")
    return [{ name: collection, spans: [spanOf(encodedKey)] }];
  return attempt.usedKeys().filter(({ name }) => name === collection);
}

function keysToReserve(attempt: Attempt, lostCommits: number): CollectionKeys[] {
  if (lostCommits < lossesBeforeReserving) return [];
  const keys = attempt.usedKeys().slice(0, reservationLimits.collections);
  if (lostCommits < lossesBeforeReservingAll && bytesOfKeys(keys) <= reservationLimits.bytes)
    return keys;
  return keys.map(({ name }) => ({ name, spans: [allKeys] }));
}

/**
 * Competing transactions can only commit one after the other, so the pauses are measured in attempts. Pauses of a fixed
 * length would be too short for a slow disk or a busy process: all competitors would keep running at once, and slow
 * down the one that wins. Full jitter spreads the attempts that have failed together.
 */
function conflictBackoff(attemptMs: number, timeoutMs: number): BackoffPolicy {
  const unitMs = Math.max(attemptMs, 2);
  // A short deadline still leaves room for many attempts.
  const longestMs = Math.min(conflictPauseAttemptsMax * unitMs, conflictPauseMsMax, timeoutMs / 16);
  return { firstMs: 2 * unitMs, longestMs, jitter: 1 };
}
