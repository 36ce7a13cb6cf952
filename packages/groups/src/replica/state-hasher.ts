import type { Clock, Timer } from "@mosaik/primitives";
import { fingerprintInterval, stateHashing } from "../config.ts";
import { hashRecording } from "../machine/plain-state/hash.ts";
import { type Recording, recordState } from "../machine/plain-state/recording.ts";
import type { HashRecord } from "../raft/log.ts";
import type { Replica } from "./replica.ts";

interface StateHasherInit {
  readonly replica: Pick<
    Replica<unknown, unknown, unknown, unknown>,
    "position" | "plainState" | "scans" | "fingerprint"
  >;
  readonly clock: Clock;
  /** True if entries wait to be applied. */
  readonly isBusy: () => boolean;
  /** Has the scans of the replica carried out although no entry has arrived. */
  readonly runScans: () => void;
  readonly hashed: (record: HashRecord) => void;
  /** Called if the state contains something that is not plain data. */
  readonly failed: (error: unknown) => void;
}

/**
 * Hashes the state at positions where the other members do so too. A hand-written machine is asked for its fingerprint
 * at a fixed interval. A plain state is read as a whole, so its interval grows with it. That interval is a power of two,
 * which gives members common positions even if their states differ in size. It is also hashed where an idle log ends.
 * Commands wait only while the state is recorded. One recording is hashed at a time, which bounds the memory.
 *
 * While commands keep coming, even a few seconds apart, each megabyte of text that a plain state had at the last
 * comparison adds 30,000 to 60,000 log entries to the interval. An idle group compares eight megabytes within five
 * seconds.
 */
export class StateHasher implements Disposable {
  readonly #init: StateHasherInit;
  /** The number of entries between two hashes of a plain state. */
  #interval: number = stateHashing.intervalMin;
  #idle: Timer | undefined;
  /** The next step of the hash that runs beside the commands. */
  #nextStep: Timer | undefined;

  constructor(init: StateHasherInit) {
    this.#init = init;
  }

  /** Called whenever the replica has reached another position. */
  advanced(): void {
    const { replica, hashed } = this.#init;
    const { position, plainState } = replica;
    if (plainState === undefined) {
      const hash = position % fingerprintInterval === 0 ? replica.fingerprint() : undefined;
      if (hash !== undefined) hashed({ position, hash });
      return;
    }
    if (position % this.#interval === 0) replica.scans.add(this.#scan(plainState, () => false));
    this.#idle ??= this.#awaitIdle();
  }

  [Symbol.dispose](): void {
    this.#idle?.cancel();
    this.#nextStep?.cancel();
  }

  #awaitIdle(): Timer {
    const { replica, clock, isBusy, runScans } = this.#init;
    const { position } = replica;
    return clock.after(stateHashing.idleMs + this.#interval * stateHashing.idleMsPerEntry, () => {
      const isIdle = replica.position === position && !this.#nextStep;
      this.#idle = isIdle ? undefined : this.#awaitIdle();
      if (!isIdle || replica.plainState === undefined) return;
      // A new command need not wait for this hash, because the log then ends elsewhere.
      replica.scans.add(this.#scan(replica.plainState, isBusy));
      runScans();
    });
  }

  *#scan(state: object, isObsolete: () => boolean): Generator<void> {
    if (this.#nextStep) return;
    const { failed } = this.#init;
    const { entriesPerFailedStep } = stateHashing;
    let steps = 0;
    try {
      const recording = recordState(state);
      let step = recording.next();
      for (; !step.done; step = recording.next(), steps++) {
        yield;
        if (isObsolete()) return;
      }
      this.#hash(step.value);
    } catch (error) {
      // The size of the state is unknown, so the work up to the failure decides when to try again.
      this.#interval = powerOfTwoFrom(fingerprintInterval + steps * entriesPerFailedStep);
      failed(error);
    }
  }

  /** Hashes a recording of the present state, with one step in each turn of the event loop. */
  #hash(recording: Recording): void {
    const { replica, clock, hashed } = this.#init;
    const { intervalMin, wordsPerEntry } = stateHashing;
    const { position, plainState } = replica;
    const hashing = hashRecording(recording);
    const proceed = (): void => {
      this.#nextStep = undefined;
      // A restored state may belong to another history, in which the position has another hash.
      if (replica.plainState !== plainState) return;
      const step = hashing.next();
      if (!step.done) {
        this.#nextStep = clock.after(0, proceed);
        return;
      }
      const { hash, words } = step.value;
      this.#interval = Math.max(intervalMin, powerOfTwoFrom(words / wordsPerEntry));
      hashed({ position, hash });
    };
    proceed();
  }
}

function powerOfTwoFrom(least: number): number {
  return 2 ** Math.ceil(Math.log2(least));
}
