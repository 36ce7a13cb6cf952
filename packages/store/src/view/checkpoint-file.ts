import { concatBytes } from "@mosaik/primitives";
import { ByteReader, ByteWriter } from "@mosaik/primitives/binary";
import type { Directory, OpenFile } from "@mosaik/primitives/storage";
import { openChunk, type Sha256, type StoredCheckpoint, sealChunk } from "./checkpoint-storage.ts";

/**
 * A file that is replaced atomically, such as the checkpoint of a view. Each chunk is preceded by
 * its length (4 bytes) and its hash.
 */
export class CheckpointFile implements StoredCheckpoint {
  readonly #directory: Directory;
  readonly #hash: Sha256;
  readonly #name: string;

  constructor(directory: Directory, hash: Sha256, name = "checkpoint") {
    this.#directory = directory;
    this.#hash = hash;
    this.#name = name;
  }

  async read(): Promise<Uint8Array | undefined> {
    const chunks = await this.#readChunks();
    return chunks && this.#open(chunks);
  }

  /** Like {@link read}, but tells a damaged file from a storage that fails: only the latter rejects. */
  async readIntact(): Promise<Uint8Array | "damaged" | undefined> {
    const chunks = await this.#readChunks();
    try {
      return chunks && this.#open(chunks);
    } catch {
      return "damaged";
    }
  }

  #open(chunks: readonly Uint8Array[]): Uint8Array {
    return concatBytes(...chunks.map((chunk) => openChunk(chunk, this.#hash)));
  }

  async #readChunks(): Promise<Uint8Array[] | undefined> {
    if (!(await this.#directory.list()).includes(this.#name)) return undefined;
    return this.#withFile(this.#name, async (file) => {
      const size = await file.size();
      const chunks: Uint8Array[] = [];
      for (let at = 0; at < size; ) {
        const head = await file.read(at, 4);
        const length = head.byteLength < 4 ? 0 : new ByteReader(head).u32();
        chunks.push(await file.read(at + 4, length));
        if (length === 0) break; // it is damaged, and what follows has no meaning
        at += 4 + length;
      }
      return chunks;
    });
  }

  async replace(chunks: Iterable<Uint8Array>): Promise<void> {
    const draftName = `${this.#name}.new`;
    // After a crash during the renaming, both names may lead to the current file, which must not be overwritten.
    await this.#directory.remove(draftName);
    await this.#withFile(draftName, async (file) => {
      let at = 0;
      for (const chunk of chunks) {
        const sealed = sealChunk(chunk, this.#hash);
        await file.write(at, new ByteWriter().bytes(sealed).finish());
        at += 4 + sealed.byteLength;
      }
      await file.sync();
    });
    await this.#directory.rename(draftName, this.#name);
    await this.#directory.sync();
  }

  close(): Promise<void> {
    return this.#directory.close();
  }

  async #withFile<Value>(name: string, use: (file: OpenFile) => Promise<Value>): Promise<Value> {
    const file = await this.#directory.open(name, "buffered");
    try {
      return await use(file);
    } finally {
      await file.close();
    }
  }
}
