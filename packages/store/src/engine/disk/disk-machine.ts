import type { MachineFiles } from "@mosaik/groups";
import type { PersistentMachine } from "@mosaik/groups/internal";
import type { CommandResult, KeyspaceCommand } from "../commands.ts";
import { KeyspaceMachine, type MachineHost } from "../machine.ts";
import type { Registry } from "../registry.ts";
import type { DiskEngine } from "./disk-engine.ts";

/**
 * Opens the files in which a data node keeps its data: `sqliteEngine` of `@mosaik/store/node`.
 */
export interface DataEngine {
  /** @internal */
  (files: MachineFiles): Promise<DiskEngine>;
  /** Only a data node can use the result. */
  (files: MachineFiles): Promise<unknown>;
}

/**
 * The state machine of the key space on the disk engine. The entries and the inventory stay on the disk. The head and the
 * sessions are in memory, and each checkpoint stores them in the chunks that a snapshot begins with.
 */
export class DiskMachine
  extends KeyspaceMachine
  implements PersistentMachine<KeyspaceCommand, CommandResult, null, KeyspaceMachine>
{
  readonly record: Uint8Array | undefined;
  readonly #engine: DiskEngine;

  private constructor(engine: DiskEngine, registry: Registry, host: MachineHost) {
    super(engine, registry, host);
    this.#engine = engine;
    for (const attachment of engine.attachments()) {
      if (this.record === undefined) this.record = attachment;
      else this.restore(attachment);
    }
  }

  /** Opens the machine at the last checkpoint of an engine, which it then owns. @throws `STORAGE_FAILED` */
  static async open(
    engine: DiskEngine,
    registry: Registry,
    host: MachineHost,
  ): Promise<DiskMachine> {
    try {
      return new DiskMachine(engine, registry, host);
    } catch (error) {
      await engine.close();
      throw error;
    }
  }

  get unsavedBytes(): number {
    return this.#engine.unsavedBytes;
  }

  get stateBytes(): number {
    return this.store.inventory.totals.bytes;
  }

  override apply(...args: Parameters<KeyspaceMachine["apply"]>): CommandResult {
    return this.#engine.lend(() => super.apply(...args));
  }

  override read(...args: Parameters<KeyspaceMachine["read"]>): ReturnType<KeyspaceMachine["read"]> {
    return this.#engine.lend(() => super.read(...args));
  }

  checkpoint(record: Uint8Array): Promise<void> {
    if (record.byteLength === 0) return this.#engine.spill(); // a snapshot is being loaded
    return this.#engine.checkpoint(prepend(record, this.leadingChunks()));
  }

  verify(): Iterable<void> {
    return this.#engine.verify();
  }

  close(): Promise<void> {
    return this.#engine.close();
  }
}

function* prepend<Item>(first: Item, rest: Iterable<Item>): Generator<Item> {
  yield first;
  yield* rest;
}
