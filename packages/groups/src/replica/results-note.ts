import { ByteReader, ByteWriter, equalBytes } from "@mosaik/primitives/internal";
import type { OpenFile } from "@mosaik/primitives/storage";
import type { HashRecord } from "../raft/log.ts";
import type { StoredState } from "../raft/node.ts";
import { storageFailure } from "../storage/backend.ts";
import type { GroupLog } from "../storage/port.ts";

/** The hash of the results up to an entry, which its position and its term identify. */
interface NotedResults extends HashRecord {
  readonly term: number;
}

const notedBytes = 24;

/**
 * Keeps the hash of the results that a member has just given to its callers.
 *
 * The log gets a hash only with a later write, because a sync of its own would double the time of a command. This
 * small file covers the commands in between. It is never synced, so it outlives the process but not the machine.
 */
export class ResultsNote {
  readonly #file: OpenFile;
  readonly #found: NotedResults | undefined;
  /** What is to be written once the write in progress has ended. */
  #next: NotedResults | undefined;
  #writing: Promise<void> | undefined;

  private constructor(file: OpenFile, found: NotedResults | undefined) {
    this.#file = file;
    this.#found = found;
  }

  /** Opens the note in the folder of a log, if the log has one. @throws `STORAGE_FAILED` */
  static async open({ folder }: GroupLog): Promise<ResultsNote | undefined> {
    if (folder === undefined) return undefined;
    let file: OpenFile | undefined;
    try {
      file = await folder.directory.open("results", "buffered");
      return new ResultsNote(file, decodeResultsNote(await file.read(0, 2 * notedBytes)));
    } catch (cause) {
      await file?.close().catch(() => {}); // report the first failure
      throw storageFailure(cause, folder.place);
    }
  }

  /**
   * Adds the noted hash to a stored state, if it is later than the hash in the log. Its entry has been applied, so it
   * is committed. A member may apply an entry before it has stored it, and the note then says nothing about this log.
   */
  withResults(stored: StoredState | undefined): StoredState | undefined {
    if (stored === undefined || this.#found === undefined) return stored;
    const { position, term, hash } = this.#found;
    const isInLog = stored.entries.some((entry) => entry.index === position && entry.term === term);
    if (!isInLog || position <= (stored.hard.results?.position ?? 0)) return stored;
    const commit = Math.max(stored.hard.commit, position);
    return { ...stored, hard: { ...stored.hard, commit, results: { position, hash } } };
  }

  /** Replaces the note. A fast disk has it when this method returns, and a slow disk gets it in the background. */
  write({ position, hash }: HashRecord, term: number): void {
    this.#next = { position, term, hash };
    this.#writing ??= this.#writeNext();
  }

  /** Takes back the noted hash. */
  clear(): void {
    this.write({ position: 0, hash: 0 }, 0);
  }

  async close(): Promise<void> {
    await this.#writing;
    await this.#file.close().catch(() => {}); // no data depends on the note
  }

  async #writeNext(): Promise<void> {
    for (let noted = this.#next; noted !== undefined; noted = this.#next) {
      this.#next = undefined;
      // No data depends on the note, and the log reports a disk that fails.
      await this.#file.write(0, encodeResultsNote(noted)).catch(() => {});
    }
    this.#writing = undefined;
  }
}

/** The content of the file. */
export function encodeResultsNote({ position, term, hash }: NotedResults): Uint8Array {
  const writer = new ByteWriter(2 * notedBytes);
  // The second copy reveals damage, and costs less than a hash.
  for (let copy = 0; copy < 2; copy++) writer.position(position).position(term).position(hash);
  return writer.finish();
}

function decodeResultsNote(bytes: Uint8Array): NotedResults | undefined {
  const [first, second] = [bytes.subarray(0, notedBytes), bytes.subarray(notedBytes)];
  if (second.byteLength < notedBytes || !equalBytes(first, second)) return undefined;
  const reader = new ByteReader(first);
  return { position: reader.position(), term: reader.position(), hash: reader.position() };
}
