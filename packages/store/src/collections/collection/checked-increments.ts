import { fail, isMosaikError, MosaikError, ok, type Result } from "@mosaik/primitives";
import { abortable, Deadline } from "@mosaik/primitives/internal";
import type { KeyspaceClient, WriteOrder } from "../../client/client.ts";
import { defaultTransactionTimeoutMs } from "../../client/patience.ts";
import type { HeldReservation } from "../../client/reserver.ts";
import type { WriteCheck } from "../../client/transaction/write-checks.ts";
import { lossesBeforeReserving } from "../../config.ts";
import { encodeNumberValue } from "../../engine/encoding/value-format.ts";
import { type Call, type CollectionRef, call, inCollection } from "../../engine/operation.ts";
import { moveNoticeOf } from "../../engine/spaces/subject-location.ts";
import type { Key } from "../../engine/table.ts";
import { spanOf } from "../../engine/transaction/range-set.ts";
import {
  evaluateIncrement,
  getValue,
  type Increment,
  type Lifetime,
  swapEntry,
} from "../map/operations.ts";
import { checkedIncrementsMax } from "./config.ts";
import type { TtlOptions } from "./options.ts";

// If a schema has a rule that the data nodes cannot enforce, the client reads the counter, validates the result, and
// swaps it in. The line of `update` cannot serve here: it commits transactions, which later reads and writes overtake.

/** An increment whose result the schema has to accept before it is stored. */
interface CheckedIncrement {
  readonly increment: Increment;
  /** @throws `REJECTED` if the schema refuses the result. */
  check(result: number): void;
}

interface Member extends CheckedIncrement, PromiseWithResolvers<number> {
  readonly signal: AbortSignal | undefined;
  /** Set if the callback of a transaction may be waiting for it. */
  readonly writeCheck: WriteCheck | undefined;
}

/** What the increments of a batch make of one stored value. */
interface Plan {
  readonly outcomes: readonly (readonly [Member, Result<number, unknown>])[];
  /** It is `undefined` if all of them are refused. */
  readonly swap: Call<boolean> | undefined;
}

/** For each client, the batch that further increments may still join. */
const openBatches = new WeakMap<KeyspaceClient, IncrementBatch>();

/** Carries out an increment outside a transaction, and returns its result. */
export function incrementChecked(
  client: KeyspaceClient,
  collection: CollectionRef,
  checked: CheckedIncrement,
  options: TtlOptions,
): Promise<number> {
  options.signal?.throwIfAborted();
  const writeCheck = client.strayWrites.begin(collection, options.signal);
  const signal = writeCheck?.signal ?? options.signal;
  const member = { ...checked, signal, writeCheck, ...Promise.withResolvers<number>() };
  const open = openBatches.get(client);
  if (open?.accepts(collection, checked.increment.key)) open.add(member);
  else openBatches.set(client, new IncrementBatch(client, collection, member));
  const result = signal === undefined ? member.promise : abortable(member.promise, signal);
  return writeCheck === undefined ? result : writeCheck.decide(result);
}

/** Consecutive increments of one key. They share a swap, and one place among the writes of their client. */
class IncrementBatch {
  readonly #client: KeyspaceClient;
  readonly #collection: CollectionRef;
  readonly #key: Key;
  readonly #members: Member[];
  readonly #position: number;

  constructor(client: KeyspaceClient, collection: CollectionRef, first: Member) {
    this.#client = client;
    this.#collection = collection;
    this.#key = first.increment.key;
    this.#members = [first];
    void this.#run();
    this.#position = client.positionOfLastWrite();
  }

  /** An increment may join only if it overtakes no write by doing so. */
  accepts(collection: CollectionRef, key: Key): boolean {
    return (
      collection === this.#collection &&
      key === this.#key &&
      this.#members.length < checkedIncrementsMax &&
      this.#client.positionOfLastWrite() === this.#position
    );
  }

  add(member: Member): void {
    this.#members.push(member);
  }

  async #run(): Promise<void> {
    const writing = this.#client.runSteps("write", this.#collection, [this.#key], (order) =>
      // Each member has a check of its own, because only some of them may be refused.
      this.#write({ ...order, isChecked: true }),
    );
    try {
      for (const [member, outcome] of (await writing).outcomes) {
        if (outcome.ok) member.resolve(outcome.value);
        else member.reject(outcome.error);
      }
    } catch (error) {
      for (const member of this.#members) member.reject(error);
    }
  }

  /** Returns the plan that has taken effect. */
  async #write(order: WriteOrder): Promise<Plan> {
    const client = this.#client;
    const found = await this.#readInOrder(order);
    for (const { writeCheck } of this.#members) if (writeCheck?.isPending) await writeCheck.ended;
    const first = this.#plan(found);
    if (await this.#apply(first, order)) return first;

    const timeoutMs = defaultTransactionTimeoutMs(client);
    const reason = () => this.#conflict(timeoutMs);
    using deadline = new Deadline(client.context.clock, timeoutMs, { reason });
    const keys = [{ name: this.#collection.name, spans: [spanOf(this.#key)] }];
    for (let losses = 1; ; losses++) {
      deadline.signal.throwIfAborted();
      // Without a reservation, a distant node would lose every time against a busy node near the leader.
      using reservation =
        losses < lossesBeforeReserving
          ? undefined
          : await client.at(this.#collection).reserver.reserve(keys, deadline.signal);
      const stored = await client.run(call(this.#collection, getValue, this.#key), { order });
      const plan = this.#plan(stored);
      if (await this.#apply(plan, order, reservation)) return plan;
    }
  }

  /** Reads the counter as the earlier writes of the client have left it. Increments may join until then. */
  async #readInOrder(order: WriteOrder): Promise<Uint8Array | undefined> {
    const key = this.#key;
    // This swap cannot match. It makes the read a part of a write, which waits for its turn.
    const swap = {
      key,
      expected: { sha256: new Uint8Array() },
      next: null,
      lifetime: "keep" as const,
    };
    const calls = [call(this.#collection, swapEntry, swap), call(this.#collection, getValue, key)];
    try {
      const { outputs } = await this.#client.write(calls, { order });
      return outputs[1] as Uint8Array | undefined; // the output of the read
    } finally {
      if (openBatches.get(this.#client) === this) openBatches.delete(this.#client);
    }
  }

  #plan(stored: Uint8Array | undefined): Plan {
    let next: Uint8Array | undefined;
    let lifetime: Lifetime = "keep";
    const outcomes: [Member, Result<number, unknown>][] = [];
    for (const member of this.#members) {
      if (member.signal?.aborted) {
        outcomes.push([member, fail(member.signal.reason)]);
        continue;
      }
      try {
        const evaluated = evaluateIncrement(next ?? stored, member.increment);
        member.check(evaluated.result);
        // Only the increment that creates the entry decides its TTL.
        if (next === undefined) lifetime = evaluated.lifetime;
        next = encodeNumberValue(evaluated.result);
        outcomes.push([member, ok(evaluated.result)]);
      } catch (error) {
        const refusal = isMosaikError(error) ? inCollection(this.#collection, error) : error;
        outcomes.push([member, fail(refusal)]);
      }
    }
    if (next === undefined) return { outcomes, swap: undefined };
    const swap = { key: this.#key, expected: stored ?? null, next, lifetime };
    return { outcomes, swap: call(this.#collection, swapEntry, swap) };
  }

  /** Returns false if the counter has changed since it was read. */
  async #apply({ swap }: Plan, order: WriteOrder, reservation?: HeldReservation): Promise<boolean> {
    if (swap === undefined) return true;
    if (reservation === undefined) return this.#client.run(swap, { order });
    try {
      return (await reservation.commit([swap], undefined)).outputs[0] === true;
    } catch (error) {
      if (moveNoticeOf(error) === undefined) throw error;
      // Only an ordinary write follows a collection into another space.
      reservation[Symbol.dispose]();
      return this.#client.run(swap, { order });
    }
  }

  #conflict(timeoutMs: number): MosaikError {
    const { name } = this.#collection;
    const message =
      `an increment in "${name}" conflicted with other writes for ${timeoutMs} ms, and nothing was written. It has to ` +
      "read its key, because the data nodes cannot enforce a rule of the schema: state that rule as bounds, such as min(0)";
    return new MosaikError("CONFLICT", message, { data: { collection: name } });
  }
}
