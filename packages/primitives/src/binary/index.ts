/**
 * The reader and the writer of mosaik's binary formats, and layouts that declare a format once for both.
 *
 * @module
 */

export type { Layout } from "./layout.ts";
export * as layout from "./layout.ts";
export { ByteReader, decodeTotal, LayoutError } from "./reader.ts";
export { allocateBytes, ByteWriter, writeBytes } from "./writer.ts";
