import { isMosaikError, MosaikError } from "@mosaik/primitives";
import { detached } from "@mosaik/primitives/internal";
import type { RawDefinition } from "../machine/machine-definition.ts";
import type { PersistentMachine } from "../machine/persistent-machine.ts";
import { storageFailure } from "../storage/backend.ts";
import type { LogFolder } from "../storage/port.ts";

/** A persistent machine of any type. */
// biome-ignore lint/suspicious/noExplicitAny: the types are those of the member's definition
export type AnyPersistentMachine = PersistentMachine<any, any, any, any>;

/** The function that opens a persistent machine of any type. */
// biome-ignore lint/suspicious/noExplicitAny: as above
export type OpenMachine = NonNullable<RawDefinition<any, any, any, any>["open"]>;

/** The first failure of some files. It is final, because the state in memory may be incomplete afterwards. */
export class FailureLatch {
  /** Called at the first failure, possibly from deep inside a machine. */
  onFailure: (error: MosaikError) => void = () => {};
  readonly #place: string;
  #failure: MosaikError | undefined;

  constructor(place: string) {
    this.#place = place;
  }

  /** Records a failure, and returns the first one. */
  failed(cause: unknown): MosaikError {
    if (this.#failure !== undefined) return this.#failure;
    this.#failure = storageFailure(cause, this.#place);
    this.onFailure(this.#failure);
    return this.#failure;
  }

  /**
   * Throws if the files have failed.
   *
   * @param thrown - what a machine threw. An error of the storage counts even if it was not reported.
   */
  check(thrown?: unknown): void {
    if (isMosaikError(thrown, "STORAGE_FAILED")) this.failed(thrown);
    if (this.#failure !== undefined) throw this.#failure;
  }
}

/** A persistent machine whose files are open. */
export class OpenState {
  /** The name of its files. */
  readonly name: string;
  readonly machine: AnyPersistentMachine;
  /** Files on trial have a latch of their own, until the member begins to use them. */
  latch: FailureLatch;
  readonly #tasks = new Set<Promise<unknown>>();
  #closing: Promise<void> | undefined;

  constructor(name: string, machine: AnyPersistentMachine, latch: FailureLatch) {
    this.latch = latch;
    this.name = name;
    this.machine = machine;
  }

  /** False from the start of closing. A long task must look at this after every pause, and end early. */
  get isOpen(): boolean {
    return this.#closing === undefined;
  }

  /** Runs a task that needs the files. They are not closed before it has ended. */
  async use<Value>(task: () => Promise<Value>): Promise<Value> {
    if (!this.isOpen) throw stateClosed();
    const running = detached(task);
    this.#tasks.add(running);
    try {
      return await running;
    } finally {
      this.#tasks.delete(running);
    }
  }

  /** Writes a checkpoint of the present state. */
  checkpoint(record: Uint8Array): Promise<void> {
    return this.use(async () => {
      // After a failure the state may hold half a command.
      this.latch.check();
      try {
        await this.machine.checkpoint(record);
      } catch (cause) {
        throw this.latch.failed(cause);
      }
    });
  }

  close(): Promise<void> {
    this.#closing ??= Promise.allSettled(this.#tasks).then(() => this.machine.close());
    return this.#closing;
  }
}

/** The error of a task whose machine was closed or replaced. */
export function stateClosed(): MosaikError {
  const message = "the member has stopped, or has replaced its state";
  return new MosaikError("UNAVAILABLE", message);
}

/**
 * The files of a member's persistent machines: the one in use, and those that snapshots are being loaded
 * into. It names, opens and removes them.
 */
export class MachineFolder {
  /** The failure that stops the member. */
  readonly latch: FailureLatch;
  readonly #folder: LogFolder;
  readonly #open: OpenMachine;
  readonly #states = new Set<OpenState>();
  readonly #tasks = new Set<Promise<unknown>>();
  #lastNumber = 0;
  #isClosed = false;

  constructor(folder: LogFolder, open: OpenMachine) {
    this.#folder = folder;
    this.#open = open;
    this.latch = new FailureLatch(folder.place);
  }

  /**
   * Opens the files with this name, or creates new ones if there is no name. All other files are left
   * over from an installation that was interrupted or completed, and are removed.
   */
  async begin(name: string | undefined): Promise<OpenState> {
    const files = await this.#folder.directory.list();
    this.#lastNumber = Math.max(0, ...files.map((file) => numberOf(file) ?? 0));
    const isCurrent = (file: string): boolean => name !== undefined && belongsTo(file, name);
    if (name !== undefined && !files.some(isCurrent)) throw this.damaged(name, "is missing");
    const state = await (name === undefined
      ? this.create()
      : this.#openFiles(name, false, this.latch));
    for (const file of files) {
      if (numberOf(file) !== undefined && !isCurrent(file)) {
        await this.#folder.directory.remove(file);
      }
    }
    return state;
  }

  /** The error for files that are damaged. */
  damaged(name: string, how: string): MosaikError {
    const message = `the state in ${name} of ${this.#folder.place} ${how}`;
    return new MosaikError("STORAGE_FAILED", message, { detail: "corrupt" });
  }

  /**
   * Creates a machine in its initial state, with new files.
   *
   * @param isTrial - true if the member may never use it. Its failure then does not stop the member. Otherwise an
   * upload that the engine takes for damage would have the member set its intact data aside.
   */
  create(isTrial = false): Promise<OpenState> {
    const latch = isTrial ? new FailureLatch(this.#folder.place) : this.latch;
    return this.#track(latch, () => this.#openFiles(`state-${++this.#lastNumber}`, true, latch));
  }

  /** Ends the trial of a machine: from now on its failure stops the member. Throws if it has failed already. */
  endTrial(state: OpenState): void {
    state.latch.check();
    state.latch = this.latch;
  }

  /** Closes a machine and removes its files. Once the folder is closed, that is left to the next opening. */
  async remove(state: OpenState): Promise<void> {
    if (this.#isClosed) return;
    await this.#track(state.latch, async () => {
      const { directory } = this.#folder;
      await state.close();
      this.#states.delete(state);
      for (const file of await directory.list()) {
        if (belongsTo(file, state.name)) await directory.remove(file);
      }
    });
  }

  /** Closes all machines. Afterwards nothing touches the folder any more. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.allSettled(this.#tasks);
    // What was not in a checkpoint is in the log, so an error in closing loses nothing.
    await Promise.allSettled([...this.#states].map((state) => state.close()));
  }

  async #openFiles(name: string, isNew: boolean, latch: FailureLatch): Promise<OpenState> {
    const { directory, path } = this.#folder;
    let state: OpenState | undefined;
    // A late read of a machine that was replaced says nothing about the files that are in use.
    const failed = (cause: unknown): MosaikError =>
      state?.isOpen === false ? storageFailure(cause) : (state?.latch ?? latch).failed(cause);
    const machine = await detached(() => this.#open({ name, directory, path, isNew, failed }));
    state = new OpenState(name, machine, latch);
    this.#states.add(state);
    return state;
  }

  async #track<Value>(latch: FailureLatch, task: () => Promise<Value>): Promise<Value> {
    if (this.#isClosed) throw stateClosed();
    const running = task();
    this.#tasks.add(running);
    try {
      return await running;
    } catch (cause) {
      throw latch.failed(cause);
    } finally {
      this.#tasks.delete(running);
    }
  }
}

/** The number in the name of a machine's file, or `undefined` for other files. */
function numberOf(file: string): number | undefined {
  const digits = /^state-(\d+)($|[-.])/.exec(file)?.[1];
  return digits === undefined ? undefined : Number(digits);
}

function belongsTo(file: string, name: string): boolean {
  return numberOf(file) === numberOf(name);
}
