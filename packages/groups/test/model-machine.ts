import { MosaikError } from "@mosaik/primitives";
import { concatBytes, equalBytes } from "@mosaik/primitives/internal";
import type { OpenFile } from "@mosaik/primitives/storage";
import { systemSha256 } from "@mosaik/primitives/system";
import type { ApplyContext, MachineFiles } from "../src/index.ts";
import type { PersistentMachine, StateMachine } from "../src/internal.ts";
import { framed, RecordJoiner } from "../src/snapshots/snapshot-file.ts";

/** Options of {@link openModel}. */
export interface ModelOptions {
  /** What each command and each restored chunk adds to `unsavedBytes`. Default: 1. */
  readonly bytesPerChange?: number;
  /** A chunk that is added to snapshots, but not stored. */
  readonly padding?: Uint8Array;
  /** Asked before each command, query and restored chunk. If it returns an error, reading the files fails with it. */
  readonly readFault?: () => Error | undefined;
}

/**
 * Makes a machine in memory a persistent one, as simply as possible: each checkpoint appends the whole state
 * to one file and syncs it. On a simulated disk a crash loses or tears a checkpoint that was not synced. The
 * machine then opens the last intact checkpoint, as a real engine does.
 */
export async function openModel<Command, Result, Query, Answer>(
  files: MachineFiles,
  inner: StateMachine<Command, Result, Query, Answer>,
  options: ModelOptions = {},
): Promise<PersistentMachine<Command, Result, Query, Answer>> {
  const file = await files.directory.open(files.name, "buffered");
  const { last, end } = await readCheckpoints(file);
  await file.truncate(end);
  const [record, ...chunks] = last;
  for (const chunk of chunks) inner.restore(chunk);
  return new ModelMachine({ files, file, inner, options, record, end });
}

/** The parts of the last checkpoint before the first damage, and where it ends. */
async function readCheckpoints(file: OpenFile): Promise<{ last: Uint8Array[]; end: number }> {
  const bytes = await file.read(0, await file.size());
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  let last: Uint8Array = new Uint8Array();
  let end = 0;
  while (end + 36 <= bytes.byteLength) {
    const body = bytes.subarray(end + 36, end + 36 + view.getUint32(end + 32));
    if (!equalBytes(systemSha256(body), bytes.subarray(end, end + 32))) break;
    last = body;
    end += 36 + body.byteLength;
  }
  return { last: new RecordJoiner().take(last), end };
}

interface ModelInit<Machine> {
  readonly files: MachineFiles;
  readonly file: OpenFile;
  readonly inner: Machine;
  readonly options: ModelOptions;
  readonly record: Uint8Array | undefined;
  readonly end: number;
}

class ModelMachine<Command, Result, Query, Answer>
  implements PersistentMachine<Command, Result, Query, Answer>
{
  readonly record: Uint8Array | undefined;
  readonly stateBytes: number;
  unsavedBytes = 0;
  readonly #init: ModelInit<StateMachine<Command, Result, Query, Answer>>;
  #end: number;
  #isWriting = false;
  #views = 0;
  #isClosed = false;

  constructor(init: ModelInit<StateMachine<Command, Result, Query, Answer>>) {
    this.#init = init;
    this.record = init.record;
    this.stateBytes = init.options.padding?.byteLength ?? 0;
    this.#end = init.end;
  }

  apply(command: Command, context: ApplyContext): Result {
    this.#read();
    this.unsavedBytes += this.#init.options.bytesPerChange ?? 1;
    return this.#init.inner.apply(command, context);
  }

  query(query: Query): Answer {
    this.#read();
    return this.#init.inner.query(query);
  }

  restore(chunk: Uint8Array): void {
    this.#read();
    this.unsavedBytes += this.#init.options.bytesPerChange ?? 1;
    this.#init.inner.restore(chunk);
  }

  begins(startsOver: boolean): void {
    this.#init.inner.begins?.(startsOver);
  }

  fingerprint(): Uint8Array {
    return this.#init.inner.fingerprint?.() ?? new Uint8Array();
  }

  snapshot(): Iterable<Uint8Array> & Disposable {
    this.#checkOpen();
    const { inner, options } = this.#init;
    const chunks = [...inner.snapshot(), ...(options.padding ? [options.padding] : [])];
    this.#views++;
    return Object.assign(chunks, { [Symbol.dispose]: () => void this.#views-- });
  }

  async checkpoint(record: Uint8Array): Promise<void> {
    this.#checkOpen();
    if (this.#isWriting) throw misuse("a checkpoint was started during another one");
    const { inner, file } = this.#init;
    const body = concatBytes(...[record, ...inner.snapshot()].map(framed));
    const bytes = concatBytes(systemSha256(body), framed(body));
    this.unsavedBytes = 0;
    this.#isWriting = true;
    try {
      await file.write(this.#end, bytes);
      await file.sync();
      this.#end += bytes.byteLength;
    } finally {
      this.#isWriting = false;
    }
  }

  async *verify(): AsyncGenerator<void> {
    const synced = this.#end;
    const { end } = await readCheckpoints(this.#init.file);
    yield;
    if (end >= synced) return;
    const damage = new MosaikError("STORAGE_FAILED", "a checksum is wrong", { detail: "corrupt" });
    throw this.#init.files.failed(damage);
  }

  async close(): Promise<void> {
    if (this.#isWriting || this.#views > 0) throw misuse("the machine was closed while in use");
    this.#checkOpen();
    this.#isClosed = true;
    await this.#init.file.close();
  }

  #read(): void {
    this.#checkOpen();
    const fault = this.#init.options.readFault?.();
    if (fault !== undefined) throw this.#init.files.failed(fault);
  }

  #checkOpen(): void {
    if (!this.#isClosed) return;
    throw new MosaikError("STORAGE_FAILED", "the machine is closed", { detail: "closed" });
  }
}

/** A breach of the contract by the group. It is also an unhandled rejection, so that no `catch` can hide it. */
function misuse(message: string): Error {
  const error = new Error(message);
  void Promise.reject(error);
  return error;
}
