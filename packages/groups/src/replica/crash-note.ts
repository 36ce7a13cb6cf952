import { ByteReader, ByteWriter, equalBytes, invariant } from "@mosaik/primitives/internal";
import type { OpenFile } from "@mosaik/primitives/storage";
import type { RawDefinition } from "../machine/machine-definition.ts";
import { decodeCommandFrame, writerOf } from "../peers/frames.ts";
import type { RaftEntry } from "../raft/log.ts";
import type { StoredState } from "../raft/node.ts";
import { storageFailure } from "../storage/backend.ts";
import type { GroupLog } from "../storage/port.ts";

/** The entry that was being applied when the process ended. */
interface SuspectEntry {
  readonly index: number;
  readonly term: number;
  /** The number of the command within the entry, from 0. */
  readonly command: number;
  /** How many processes in a row have ended at the entry. It is 0 if the entry only marks the end of a block. */
  readonly deaths: number;
  /** True if the member was shut down after it had halted, and so tries the entry once more. */
  readonly mayRetry: boolean;
}

const noSuspect: SuspectEntry = { index: 0, term: 0, command: 0, deaths: 0, mayRetry: false };
const suspectBytes = 20;

/** One death proves nothing, because a kill during a long replay is likely to hit some entry. */
const fatalDeaths = 2;

/** One note covers up to this many entries, because a write costs more than most commands. */
const blockEntries = 256;

/**
 * Finds a log entry that ends the process, for example by exhausting its memory.
 *
 * While a member replays its log, a small file names the block of entries that is being applied. The file is
 * written and cleared in the same turn of the event loop, so the next process finds a block there only if this
 * one has ended inside it. That process notes each command of the block, and only such notes count against an
 * entry. The file is never synced, because it need not outlive the machine.
 */
export class CrashNote {
  readonly #file: OpenFile;
  #suspect: SuspectEntry;
  /** The last index of the block that the file names, or 0. */
  #blockEnd = 0;

  private constructor(file: OpenFile, suspect: SuspectEntry) {
    this.#file = file;
    this.#suspect = suspect;
  }

  /** Opens the note in the folder of a log, if the log has one. @throws `STORAGE_FAILED` */
  static async open({ folder, stored }: GroupLog): Promise<CrashNote | undefined> {
    if (folder === undefined) return undefined;
    let file: OpenFile | undefined;
    try {
      file = await folder.directory.open("applying", "buffered");
      const found = stored && decode(await file.read(0, 2 * suspectBytes));
      return new CrashNote(file, found ?? noSuspect);
    } catch (cause) {
      await file?.close().catch(() => {}); // report the first failure
      throw storageFailure(cause, folder.place);
    }
  }

  /** True until the member has passed the entry or block in which the last process ended. */
  get hasSuspect(): boolean {
    return this.#suspect.index > 0;
  }

  /**
   * Raises the stored commit index to the suspect, which must have been committed because it was to be
   * applied. The member then gets there without a leader, of which there may be none left.
   */
  withCommit(stored: StoredState | undefined): StoredState | undefined {
    if (!stored?.entries.some((entry) => this.#isSuspect(entry))) return stored;
    const commit = Math.max(stored.hard.commit, this.#suspect.index);
    return { ...stored, hard: { ...stored.hard, commit } };
  }

  /** True if an entry has ended the process too often for that to be a coincidence. */
  isFatal(entry: RaftEntry): boolean {
    return this.#suspect.deaths >= fatalDeaths && this.#isSuspect(entry);
  }

  /** True if the member must halt instead of applying an entry. */
  forbids(entry: RaftEntry): boolean {
    return this.isFatal(entry) && !this.#suspect.mayRetry;
  }

  /** True if the last process may have ended at an entry, which must then be applied with {@link during}. */
  isNearSuspect({ index }: RaftEntry): boolean {
    return this.hasSuspect && index > this.#suspect.index - blockEntries;
  }

  /** Notes a block that begins with `entries[from]`, unless the present block has that entry. */
  enterBlock(entries: readonly RaftEntry[], from: number): void {
    const first = entries[from];
    const last = entries[Math.min(from + blockEntries, entries.length) - 1];
    invariant(first !== undefined && last !== undefined, "a block has entries");
    if (first.index <= this.#blockEnd) return;
    this.#write({ ...noSuspect, index: last.index, term: last.term });
    this.#blockEnd = last.index;
  }

  /** Takes back the note of a block. It must be called in the same turn as {@link enterBlock}. */
  leaveBlock(): void {
    if (this.#blockEnd > 0) this.#write(this.#suspect);
  }

  /** Runs `apply`, which must call `beforeCommand` before each command of the entry. */
  during<Value>(
    entry: RaftEntry,
    apply: (beforeCommand: (command: number) => void) => Value,
  ): Value {
    const { index, term } = entry;
    const deaths = this.#isSuspect(entry) ? Math.min(this.#suspect.deaths + 1, fatalDeaths) : 1;
    try {
      return apply((command) => this.#write({ index, term, command, deaths, mayRetry: false }));
    } finally {
      if (index >= this.#suspect.index) this.#suspect = noSuspect;
      this.#write(this.#suspect);
    }
  }

  /** Names the fatal entry and the author of its fatal command. */
  describe(entry: RaftEntry, definition: Pick<RawDefinition, "command" | "authorOf">): string {
    const text = `the process ended repeatedly while it applied entry ${entry.index} of the log`;
    const frame = decodeCommandFrame(entry.data);
    const bytes = frame?.commands[this.#suspect.command];
    if (frame === undefined || bytes === undefined) return text;
    // Decoding may be what ends the process, so it is left out unless the machine asks for it.
    const decoded = definition.authorOf && definition.command.codec.decode(bytes);
    const author = decoded?.ok ? definition.authorOf?.(decoded.value) : undefined;
    const { length } = frame.commands;
    const place = length > 1 ? ` (command ${this.#suspect.command + 1} of ${length})` : "";
    return `${text}, which peer ${author ?? writerOf(frame.session)} wrote${place}`;
  }

  /** Lets the next process try the fatal entry once more. It may have more memory, or a bug fix. */
  allowRetry(): void {
    this.#write({ ...this.#suspect, mayRetry: true });
  }

  close(): Promise<void> {
    return this.#file.close().catch(() => {}); // no data depends on the note
  }

  #isSuspect({ index, term }: RaftEntry): boolean {
    return index === this.#suspect.index && term === this.#suspect.term;
  }

  #write({ index, term, command, deaths, mayRetry }: SuspectEntry): void {
    this.#blockEnd = 0;
    const writer = new ByteWriter(2 * suspectBytes);
    // The second copy reveals damage, and costs less than a hash.
    for (let copy = 0; copy < 2; copy++)
      writer.position(index).position(term).u16(command).u8(deaths).u8(Number(mayRetry));
    try {
      this.#file.writeNow(0, writer.finish());
    } catch {
      // No data depends on the note, and the log reports a disk that fails.
    }
  }
}

function decode(bytes: Uint8Array): SuspectEntry | undefined {
  const [first, second] = [bytes.subarray(0, suspectBytes), bytes.subarray(suspectBytes)];
  if (second.byteLength < suspectBytes || !equalBytes(first, second)) return undefined;
  const reader = new ByteReader(first);
  return {
    index: reader.position(),
    term: reader.position(),
    command: reader.u16(),
    deaths: reader.u8(),
    mayRetry: reader.u8() === 1,
  };
}
