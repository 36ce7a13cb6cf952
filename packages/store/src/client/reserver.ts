import { isMosaikError } from "@mosaik/primitives";
import { abortable, randomInteger, waitAtMost } from "@mosaik/primitives/internal";
import type { ServiceContext } from "@mosaik/transport";
import { reservationLimits, reservationMs } from "../config.ts";
import { inventoryCollection } from "../engine/common-operations.ts";
import type { CollectionKeys } from "../engine/head.ts";
import { call, type EngineCall } from "../engine/operation.ts";
import type { Written } from "../engine/requests.ts";
import { afterAllKeys } from "../engine/table.ts";
import { endReservation, reserveKeys } from "../engine/transaction/reservation-operations.ts";

/** A reservation whose turn has come. Disposing of it ends it, unless a commit has done that. */
export interface HeldReservation extends Disposable {
  /**
   * Ends the reservation and makes a write in one step. The write overtakes the other writes of
   * this client, which may be waiting for this very reservation.
   */
  commit(calls: readonly EngineCall[], signal: AbortSignal | undefined): Promise<Written>;
}

/** Makes a write on a session that never waits for a reservation. */
type UrgentWrite = (calls: readonly EngineCall[], signal?: AbortSignal) => Promise<Written>;

/** The client's side of reservations. `engine/reservations.ts` has their rules. */
export class Reserver {
  readonly #context: Pick<ServiceContext, "clock" | "random">;
  readonly #write: UrgentWrite;
  /** For each reservation that has been requested, the function to call when its turn has come. */
  readonly #requested = new Map<number, () => void>();
  /** The transactions that wait for one of this client's places in the queue, oldest first. */
  readonly #line = new Set<() => void>();
  #freePlaces: number = reservationLimits.perClient;

  constructor(context: Pick<ServiceContext, "clock" | "random">, write: UrgentWrite) {
    this.#context = context;
    this.#write = write;
  }

  /**
   * Waits until the keys are reserved. It resolves with `undefined` if they cannot be reserved.
   *
   * @throws the reason of the signal.
   */
  async reserve(
    keys: readonly CollectionKeys[],
    signal: AbortSignal,
  ): Promise<HeldReservation | undefined> {
    const { clock, random } = this.#context;
    await this.#takePlace(signal);
    // A counter would repeat the ids of a process that has crashed and had the same peer id.
    const id = randomInteger(random, 0, 2 ** 30);
    const ending = call(inventoryCollection, endReservation, id);
    let isCommitted = false;
    const end = (): void => {
      if (!this.#requested.delete(id)) return;
      // If this write fails, the reservation runs out.
      if (!isCommitted) this.#write([ending]).catch(() => {});
      this.#freePlace();
    };
    try {
      await this.#awaitGrant(id, keys, signal);
    } catch (error) {
      end();
      signal.throwIfAborted();
      // If the data nodes are in trouble, the next attempt reports that, and says what became of its writes.
      if (isMosaikError(error)) return undefined;
      throw error;
    }
    // An attempt that outlasts its reservation must not keep the place from other transactions.
    const timer = clock.after(reservationMs, end);
    return {
      commit: async (calls, commitSignal) => {
        const { version, outputs } = await this.#write([ending, ...calls], commitSignal);
        isCommitted = true;
        return { version, outputs: outputs.slice(1) };
      },
      [Symbol.dispose]: () => {
        timer.cancel();
        end();
      },
    };
  }

  /** A data node has reported that a reservation is now held. */
  began(id: number): void {
    this.#requested.get(id)?.();
  }

  async #awaitGrant(id: number, keys: readonly CollectionKeys[], signal: AbortSignal) {
    const granted = new Promise<void>((resolve) => this.#requested.set(id, resolve));
    let collections = keys.map(({ name, spans }) => ({
      name,
      spans: spans.map(({ start, end }) => [start, end === afterAllKeys ? null : end] as const),
    }));
    // Repeating the request keeps its place, and makes up for a report that was lost with its link.
    for (;;) {
      try {
        const request = call(inventoryCollection, reserveKeys, { id, collections });
        const { outputs } = await this.#write([request], signal);
        if (outputs[0] === "held") return;
      } catch (error) {
        // A collection that this node may only read is left out.
        const grant = isMosaikError(error, "NOT_ALLOWED") && error.data["grant"];
        const allowed = collections.filter(({ name }) => grant !== `write:collection:${name}`);
        if (allowed.length === collections.length) throw error;
        collections = allowed;
        continue;
      }
      if (await waitAtMost(this.#context.clock, reservationMs, abortable(granted, signal))) return;
    }
  }

  async #takePlace(signal: AbortSignal): Promise<void> {
    if (this.#freePlaces > 0) return void this.#freePlaces--;
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#line.add(resolve);
    try {
      await abortable(promise, signal);
    } catch (error) {
      // If it is no longer in the line, it was given a place at the same moment.
      if (!this.#line.delete(resolve)) this.#freePlace();
      throw error;
    }
  }

  #freePlace(): void {
    const [next] = this.#line;
    if (next === undefined) return void this.#freePlaces++;
    this.#line.delete(next);
    next();
  }
}
