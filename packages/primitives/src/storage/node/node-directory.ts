import {
  type BigIntStats,
  close,
  constants,
  fdatasync,
  fstat,
  ftruncate,
  open,
  read,
  write,
  writeSync,
} from "node:fs";
import { open as openHandle, readdir, rename, rm } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { countDiskWait } from "../../system/event-loop.ts";
import { countRead } from "../../system/node.ts";
import type { Directory, OpenFile } from "../directory.ts";
import type { BlockingWrites } from "./blocking-writes.ts";

const calls = {
  open: promisify(open),
  close: promisify(close),
  read: promisify(read),
  write: promisify(write),
  truncate: promisify(ftruncate),
  sync: promisify(fdatasync),
  stat: promisify(fstat),
  wholeStat: promisify<number, { bigint: true }, BigIntStats>(fstat),
};

/**
 * Flag for writes that include a sync, where the system guarantees it: elsewhere the drive may
 * still buffer.
 */
const writeThrough = process.platform === "linux" ? constants.O_DSYNC : 0;

/** A {@link Directory} of the file system. */
export class NodeDirectory implements Directory {
  readonly #path: string;
  readonly #release: () => void;
  readonly #blockingWrites: BlockingWrites;

  /** `release` frees the directory's lock. */
  constructor(path: string, release: () => void, blockingWrites: BlockingWrites) {
    this.#path = path;
    this.#release = release;
    this.#blockingWrites = blockingWrites;
  }

  list(): Promise<readonly string[]> {
    return readdir(this.#path);
  }

  async open(name: string, writes: "buffered" | "through"): Promise<OpenFile> {
    const isThrough = writes === "through";
    const flags = constants.O_RDWR | constants.O_CREAT | (isThrough ? writeThrough : 0);
    const descriptor = await calls.open(join(this.#path, name), flags, 0o600);
    return new NodeFile(descriptor, isThrough && writeThrough === 0, this.#blockingWrites);
  }

  rename(name: string, newName: string): Promise<void> {
    return rename(join(this.#path, name), join(this.#path, newName));
  }

  remove(name: string): Promise<void> {
    return rm(join(this.#path, name), { force: true });
  }

  sync(): Promise<void> {
    return syncNames(this.#path);
  }

  async close(): Promise<void> {
    this.#release();
  }
}

class NodeFile implements OpenFile {
  readonly #descriptor: number;
  readonly #syncsWrites: boolean;
  readonly #blockingWrites: BlockingWrites;

  constructor(descriptor: number, syncsWrites: boolean, blockingWrites: BlockingWrites) {
    this.#descriptor = descriptor;
    this.#syncsWrites = syncsWrites;
    this.#blockingWrites = blockingWrites;
  }

  async size(): Promise<number> {
    return (await calls.stat(this.#descriptor)).size;
  }

  async createdAt(): Promise<string | undefined> {
    const { birthtimeNs } = await calls.wholeStat(this.#descriptor, { bigint: true });
    return birthtimeNs > 0n ? String(birthtimeNs) : undefined;
  }

  async read(offset: number, bytes: number, into?: Uint8Array): Promise<Uint8Array> {
    const buffer =
      into?.subarray(0, bytes) ??
      new Uint8Array(Math.min(bytes, Math.max(0, (await this.size()) - offset)));
    let at = 0;
    while (at < buffer.byteLength) {
      const left = buffer.byteLength - at;
      const { bytesRead } = await calls.read(this.#descriptor, buffer, at, left, offset + at);
      if (bytesRead === 0) break;
      at += bytesRead;
    }
    countRead(at);
    return buffer.subarray(0, at);
  }

  async write(offset: number, bytes: Uint8Array, inBackground = false): Promise<void> {
    const file = this.#descriptor;
    const isInPlace = !inBackground && this.#blockingWrites.isInPlace(bytes.byteLength);
    const from = performance.now();
    let at = 0;
    while (at < bytes.byteLength) {
      const left = bytes.byteLength - at;
      if (isInPlace) at += writeSync(file, bytes, at, left, offset + at);
      else at += (await calls.write(file, bytes, at, left, offset + at)).bytesWritten;
    }
    const tookMs = performance.now() - from;
    this.#blockingWrites.record(tookMs);
    if (isInPlace) countDiskWait(tookMs);
    if (this.#syncsWrites) await this.sync();
  }

  writeNow(offset: number, bytes: Uint8Array): void {
    for (let at = 0; at < bytes.byteLength; )
      at += writeSync(this.#descriptor, bytes, at, bytes.byteLength - at, offset + at);
  }

  sync(): Promise<void> {
    return calls.sync(this.#descriptor);
  }

  truncate(bytes: number): Promise<void> {
    return calls.truncate(this.#descriptor, bytes);
  }

  close(): Promise<void> {
    return calls.close(this.#descriptor);
  }
}

/**
 * Makes the creation and removal of files durable. Windows does so by itself, and rejects the call.
 */
export async function syncNames(path: string): Promise<void> {
  if (process.platform === "win32") return;
  const handle = await openHandle(path);
  try {
    await handle.sync();
  } finally {
    await handle.close();
  }
}
