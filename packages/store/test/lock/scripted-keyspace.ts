import { isMosaikError, type PeerId } from "@mosaik/primitives";
import { invariant } from "@mosaik/primitives/internal";
import { World } from "@mosaik/testing";
import { memoryEngine } from "../../src/engine/engine.ts";
import { joinParts, splitParts } from "../../src/engine/frames.ts";
import {
  expireLeases,
  revokeLease,
  type Silence,
} from "../../src/engine/lock/ending-operations.ts";
import {
  grantLease,
  type LeaseRef,
  type LeaseTerms,
  leasePrefix,
  leasesCollection,
  type Renewal,
  releaseLease,
  renewLeases,
  termsPrefix,
} from "../../src/engine/lock/lease-operations.ts";
import { locksCollection } from "../../src/engine/lock/operations.ts";
import { KeyspaceMachine } from "../../src/engine/machine.ts";
import { call, type EngineCall } from "../../src/engine/operation.ts";
import { Registry } from "../../src/engine/registry.ts";
import { decodeWriteOutcome, encodeWrite, type Written } from "../../src/engine/requests.ts";
import { LeaseTimers } from "../../src/server/data-node/lease-timers.ts";
import { builtInKinds } from "../../src/server/kinds.ts";

/** The ids of two clients. Calls come from Ann, unless a test says otherwise. */
export const ann = "a".repeat(64) as PeerId;
export const bob = "b".repeat(64) as PeerId;

/** The terms of a lease of one second for a lock. */
export const lockTerms: LeaseTerms = {
  collection: locksCollection,
  key: "invoice",
  leaseMs: 1_000,
  isExclusive: true,
};

/** The id of the holder for one of Ann's runs. */
export function runOfAnn(run = 1): string {
  return `${leasePrefix(ann)}${run}/`;
}

/** The code of the error that a function throws, or `ok`. */
export function outcomeOf(act: () => unknown): string {
  try {
    act();
    return "ok";
  } catch (error) {
    if (isMosaikError(error)) return error.code;
    throw error;
  }
}

const registry = new Registry(builtInKinds);

/** The state machine and the lease timers of a data node. There is no network and no leader: the test takes each step. */
export class ScriptedKeyspace {
  readonly world = new World({ seed: 1 });
  readonly #clock = this.world.clock();
  readonly timers = new LeaseTimers(this.#clock);
  readonly machine = new KeyspaceMachine(memoryEngine(), registry, {
    changed: (_, changes) => {
      for (const change of changes) this.timers.follow(change);
    },
    settled: () => {},
    failed: (error) => {
      throw error;
    },
  });
  #sequence = 0;

  constructor() {
    this.beginEpoch();
  }

  /** Begins an epoch with the present state, as after a restore. */
  beginEpoch(): void {
    const { epoch, version } = this.machine.head;
    this.machine.apply({
      kind: "begin",
      ...this.#stamp,
      instance: `after ${epoch}`,
      after: epoch,
      predecessor: this.timers.addLocksTo({ version, longLocks: [], longestLeaseMs: 0 }),
      capacity: { peer: "", bytes: 2 ** 30 },
      overheadBytes: 64,
    });
    this.timers.followEpoch(this.machine);
  }

  /** Applies a client's write. @throws its refusal. */
  write(calls: readonly EngineCall[], peer = ann): Written {
    const { epoch, version } = this.machine.head;
    const sequence = ++this.#sequence;
    const frame = {
      session: new Uint8Array(8),
      sequence,
      settled: sequence - 1,
      sentAfterVersion: version,
      placedAfter: version,
      epoch,
      writes: joinParts([encodeWrite(calls)]),
    };
    const applied = this.machine.apply({ kind: "frame", ...this.#stamp, peer, frame });
    const [outcome] = typeof applied === "string" ? [] : splitParts(applied.outcomes);
    invariant(outcome !== undefined, "a scripted write is answered at once");
    return decodeWriteOutcome(outcome, calls);
  }

  run<Output>(only: EngineCall<Output>, peer = ann): Output {
    return this.write([only], peer).outputs[0] as Output; // the output of that call
  }

  /** Grants Ann a lease. `seen` is the version at which the run of its holder has started. */
  grant(changes: Partial<LeaseTerms> = {}, holder = runOfAnn(), seen = 0) {
    const terms = { ...lockTerms, ...changes };
    const lease = { ...terms, id: termsPrefix(holder, terms) + this.#sequence, seen };
    this.run(call(leasesCollection, grantLease, lease));
    return lease;
  }

  renew(holder = runOfAnn()): Renewal {
    return this.run(call(leasesCollection, renewLeases, { holder }));
  }

  release({ id }: Pick<LeaseRef, "id">): void {
    this.run(call(leasesCollection, releaseLease, id));
  }

  revoke({ id }: Pick<LeaseRef, "id">, { force = false } = {}): boolean {
    return this.run(call(leasesCollection, revokeLease, { id, reason: "it was revoked", force }));
  }

  /** Does what a leader does about silent holders: by default, about those that are overdue now. */
  expire(silences: readonly Silence[] = this.timers.overdue(100)): void {
    const writes = silences.map((silence) =>
      encodeWrite([call(leasesCollection, expireLeases, silence)]),
    );
    this.machine.apply({ kind: "tick", ...this.#stamp, writes });
  }

  /** Lets time pass, and then ends the leases that have run out. */
  async pass(ms: number): Promise<void> {
    await this.world.run(ms);
    this.expire();
  }

  has({ id }: Pick<LeaseRef, "id">): boolean {
    return this.machine.view(leasesCollection).get(id) !== undefined;
  }

  get #stamp() {
    return { now: this.#clock.now(), wallMs: this.#clock.now() };
  }
}
