import type { Schema } from "@mosaik/primitives";

/**
 * The schema of tools, which do not have the definitions of the application. It accepts every key and value as it is.
 * With this schema, reading never fails: a value that cannot be decoded is read as an {@link OpaqueValue}.
 */
export const anyValue: Schema = {
  "~standard": { version: 1, vendor: "mosaik", validate: (value) => ({ value }) },
};

/** What a tool reads in place of a value that has a custom codec or is malformed. */
export class OpaqueValue {
  /** What the codec has written, or the stored bytes if no codec has written them. */
  readonly bytes: Uint8Array;

  constructor(bytes: Uint8Array) {
    this.bytes = bytes;
  }
}
