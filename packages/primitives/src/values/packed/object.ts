import { usesBeforeCompiling } from "../../binary/struct-compiler.ts";
import { misfit } from "./buffers.ts";
import type { Part } from "./part.ts";

/** A field of an object. */
export interface Field {
  readonly name: string;
  readonly part: Part;
  /** If true, a flag says whether the object has the field. A field that is `undefined` is not missing. */
  readonly mayBeMissing: boolean;
}

/** Returns faster code that does exactly what the loops of {@link object} do. Browsers have none. */
type ObjectCompiler = (fields: readonly Field[]) => Part | undefined;
let compileObject: ObjectCompiler = () => undefined;

/** Called by the adapter of a platform that may generate code. */
export function setObjectCompiler(platform: ObjectCompiler): void {
  compileObject = platform;
}

/** Like Zod, it reads only the declared fields, in their order, from any object that is not an array. */
export function object(fields: readonly Field[]): Part {
  let uses = 0;
  const countUse = (): void => {
    if (++uses === usesBeforeCompiling) Object.assign(whole, compileObject(fields));
  };
  const whole: Part = {
    write(writer, value) {
      countUse();
      if (typeof value !== "object" || value === null || Array.isArray(value)) throw misfit;
      for (const { name, part, mayBeMissing } of fields) {
        const field = (value as Record<string, unknown>)[name]; // any object has any key
        const isMissing = mayBeMissing && field === undefined && !(name in value);
        if (mayBeMissing) writer.bytes.u8(isMissing ? 0 : 1);
        if (!isMissing) part.write(writer, field);
      }
    },
    read(reader) {
      countUse();
      const value: Record<string, unknown> = {};
      for (const { name, part, mayBeMissing } of fields) {
        if (!mayBeMissing || reader.bytes.flag()) value[name] = part.read(reader);
      }
      return value;
    },
  };
  return whole;
}
