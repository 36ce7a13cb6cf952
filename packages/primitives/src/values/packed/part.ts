import type { PackedReader, PackedWriter } from "./buffers.ts";

/**
 * Writes and reads the values of one schema. A writer accepts only what its type accepts in Zod, and what the default
 * codec would deliver unchanged. It never decides that a value is invalid: it throws `misfit`, and the schema gets the
 * value. Each value takes at least one byte, so the length of a message bounds the work of its reader.
 */
export interface Part {
  write(writer: PackedWriter, value: unknown): void;
  read(reader: PackedReader): unknown;
}
