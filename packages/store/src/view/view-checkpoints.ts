import type { Clock, Logger, Meter, Timer } from "@mosaik/primitives";
import type { CheckpointStorage, StoredCheckpoint } from "./checkpoint-storage.ts";
import { checkpointDelayMs } from "./config.ts";
import type { ViewDefinition } from "./define-view.ts";
import { viewMetrics } from "./diagnostics.ts";
import { decodeCheckpoint, encodeCheckpoint, type ViewState } from "./view-state.ts";

/** Settings of {@link ViewCheckpoints}. */
export interface ViewCheckpointsInit<Item, Value> {
  readonly storage: CheckpointStorage;
  readonly definition: ViewDefinition<Item, Value>;
  readonly clock: Clock;
  readonly log: Logger;
  readonly meter: Meter;
  /** Returns the current state. */
  readonly state: () => ViewState<Value>;
}

/** Number of entries that are decoded in one turn of the event loop. */
const entriesPerTurn = 1_024;

/**
 * Saves the state of a fold some time after it changed, and loads the last saved state. Checkpoints are
 * atomic. If the storage fails, this is logged once and nothing is saved any more.
 */
export class ViewCheckpoints<Item, Value> {
  readonly #init: ViewCheckpointsInit<Item, Value>;
  #stored: StoredCheckpoint | undefined;
  #isChanged = false;
  #timer: Timer | undefined;
  /** The last write, which the next one waits for. */
  #writing: Promise<void> = Promise.resolve();
  #isClosed = false;

  constructor(init: ViewCheckpointsInit<Item, Value>) {
    this.#init = init;
  }

  /** Loads the last saved state; `undefined` if there is none or it cannot be read. */
  async load(): Promise<ViewState<Value> | undefined> {
    const { storage, definition } = this.#init;
    try {
      this.#stored = await storage.open(definition.id);
      const state = await this.#read(this.#stored);
      if (this.#isClosed) await this.#closeStorage();
      return state;
    } catch (error) {
      this.#fail("cannot load the checkpoint of a view; the view is folded again", error);
      return undefined;
    }
  }

  /** Schedules a checkpoint, because the state changed. */
  changed(): void {
    this.#isChanged = true;
    if (this.#stored === undefined || this.#isClosed) return;
    this.#timer ??= this.#init.clock.after(checkpointDelayMs, () => {
      this.#save();
    });
  }

  /** Saves the latest state and closes the storage. */
  async close(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#timer?.cancel();
    this.#save();
    await this.#writing;
    await this.#closeStorage();
  }

  async #read(stored: StoredCheckpoint): Promise<ViewState<Value> | undefined> {
    let bytes: Uint8Array | undefined;
    try {
      bytes = await stored.read();
    } catch (error) {
      this.#init.meter.counter(viewMetrics.storageErrors, "corrupt").add();
      this.#init.log.error("the checkpoint of a view is damaged; the view is folded again", {
        error,
      });
      return undefined;
    }
    if (bytes === undefined) return undefined;
    const state = await this.#decode(bytes);
    if (state === undefined)
      throw new RangeError("the codec of the view cannot decode its checkpoint");
    return state;
  }

  async #decode(bytes: Uint8Array): Promise<ViewState<Value> | undefined> {
    const { clock, definition } = this.#init;
    const decoding = decodeCheckpoint(bytes, definition.codec);
    for (let entries = 1; ; entries++) {
      const { done, value } = decoding.next();
      if (done === true) return value;
      if (entries % entriesPerTurn === 0) {
        await new Promise<void>((resolve) => void clock.soon(resolve));
      }
    }
  }

  #save(): void {
    this.#timer = undefined;
    if (!this.#isChanged) return;
    this.#isChanged = false;
    const state = this.#init.state();
    this.#writing = this.#writing.then(() => this.#write(state));
  }

  async #write(state: ViewState<Value>): Promise<void> {
    try {
      await this.#stored?.replace(encodeCheckpoint(state, this.#init.definition.codec));
    } catch (error) {
      this.#fail("cannot save a checkpoint of a view; no more are saved", error);
    }
  }

  async #closeStorage(): Promise<void> {
    const stored = this.#stored;
    this.#stored = undefined;
    await stored?.close().catch((error: unknown) => {
      this.#init.log.error("cannot close the storage of a view", { error });
    });
  }

  #fail(message: string, error: unknown): void {
    this.#init.meter.counter(viewMetrics.storageErrors, "io").add();
    this.#init.log.error(message, { error });
    void this.#closeStorage();
  }
}
