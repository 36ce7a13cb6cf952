import {
  condition,
  defaultSpace,
  type KeyspaceServices,
  type Leadership,
  MosaikError,
  onAbort,
  WatchSource,
} from "mosaik/internal/adapters";
import type { OwnershipCheck } from "./ownership.ts";

/**
 * Elects a relay for an outbox in each space separately, so that the outage of one space does not stop delivery to the
 * others. The elections only divide the work. It is the fencing in `Receipts` that prevents duplicates.
 */
export class SpaceElections implements AsyncDisposable {
  /** Aborts when an election has failed for good, or the relay closes. */
  readonly signal: AbortSignal;
  readonly #node: Pick<KeyspaceServices, "data" | "lead">;
  readonly #name: string;
  readonly #ownership: OwnershipCheck;
  readonly #failure = new AbortController();
  readonly #stopping: Disposable;
  readonly #campaigns = new Map<string, { stop: AbortController; done: Promise<unknown> }>();
  readonly #led = new Set<string>();
  /** Set while this relay leads in at least one space, and aborted when it leads in none. */
  readonly #leadership = new WatchSource<AbortController | undefined>(undefined);

  constructor(
    node: Pick<KeyspaceServices, "data" | "lead">,
    outbox: string,
    ownership: OwnershipCheck,
    stop: AbortSignal,
  ) {
    this.#ownership = ownership;
    this.#node = node;
    this.#name = `outbox/${outbox}`;
    this.signal = this.#failure.signal;
    this.#stopping = onAbort(stop, (reason) => this.#fail(reason));
    this.syncSpaces();
  }

  /** The spaces in which this relay leads. */
  get led(): ReadonlySet<string> {
    return this.#led;
  }

  /** Whether this relay delivers the rows for a space. */
  isInChargeOf(space: string): boolean {
    // A space that no data node announces has no election, so the leader of the first space takes its rows. A data node
    // that serves all spaces, as on a laptop, accepts them. Otherwise they are held with an error that says why.
    const [first = defaultSpace] = this.#node.data.client.spaces().served;
    return this.#led.has(this.#campaigns.has(space) ? space : first);
  }

  /** Stands for election in the spaces that are served now, and in no others. */
  syncSpaces(): void {
    if (this.signal.aborted) return;
    const spaces = this.#node.data.client.spaces().served;
    for (const space of spaces) if (!this.#campaigns.has(space)) this.#campaign(space);
    for (const [space, { stop }] of this.#campaigns)
      if (!spaces.includes(space)) stop.abort(new MosaikError("CLOSED", "the space is gone"));
  }

  /** Waits until this relay leads in some space, and returns a signal that aborts when it leads in none. */
  async waitForLeadership(): Promise<AbortSignal> {
    for (;;) {
      await condition(this.#leadership, (leadership) => leadership !== undefined, {
        signal: this.signal,
      });
      this.signal.throwIfAborted();
      if (this.#leadership.value !== undefined) return this.#leadership.value.signal;
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#stopping[Symbol.dispose]();
    this.#fail(new MosaikError("CLOSED", "the relay has given up its lead"));
    await Promise.all([...this.#campaigns.values()].map(({ done }) => done));
  }

  #campaign(space: string): void {
    const stop = new AbortController();
    // The names differ, because an operator can move an election into another space.
    const name = space === defaultSpace ? this.#name : `${this.#name}/${space}`;
    const done = this.#node
      .lead(name, (leadership) => this.#lead(space, leadership), { space, signal: stop.signal })
      .catch((error: unknown) => {
        if (!stop.signal.aborted) this.#fail(error);
      })
      .finally(() => this.#campaigns.delete(space));
    this.#campaigns.set(space, { stop, done });
  }

  async #lead(space: string, { signal }: Leadership): Promise<void> {
    // Ownership is checked after every election, because the data nodes may have come back with other data.
    try {
      await this.#ownership.waitUntilOwned(space, signal);
    } catch (error) {
      if (!signal.aborted) this.#fail(error);
      return;
    }
    this.#led.add(space);
    if (this.#leadership.value === undefined) this.#leadership.set(new AbortController());
    await new Promise((resolve) => onAbort(signal, resolve));
    this.#led.delete(space);
    if (this.#led.size > 0) return;
    this.#leadership.value?.abort(signal.reason);
    this.#leadership.set(undefined);
  }

  #fail(error: unknown): void {
    this.#failure.abort(error);
    for (const { stop } of this.#campaigns.values()) stop.abort(error);
  }
}
