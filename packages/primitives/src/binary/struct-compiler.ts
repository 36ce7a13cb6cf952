import type { ByteReader } from "./reader.ts";
import type { ByteWriter } from "./writer.ts";

/** The functions of a `Layout` of any type. */
export interface LayoutCode {
  write(writer: ByteWriter, value: unknown): void;
  read(reader: ByteReader): unknown;
}

/** Returns faster code that does exactly what the loops of `layout.struct` do, or `undefined` if it cannot. */
type StructCompiler = (fields: Readonly<Record<string, LayoutCode>>) => LayoutCode | undefined;

/** A struct is compiled once it has been used this often, so that starting a node compiles next to nothing. */
export const usesBeforeCompiling = 256;

/** Browsers have no compiler, because a content security policy would report even a failed attempt. */
export let compileStruct: StructCompiler = () => undefined;

/** Called by the adapter of a platform that may generate code. */
export function setStructCompiler(platform: StructCompiler): void {
  compileStruct = platform;
}
