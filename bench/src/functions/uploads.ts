import type { Load } from "./calls.ts";

/** The bytes in each call of the `bytes` cases. */
export const uploadBytes = 64 * 1_024;

/** The sides of the `bytes` cases. */
export type UploadSideName = "ours" | "http";

/** The calls of the processes in the `bytes` cases. */
export interface UploadCalls {
  /** Starts a handler, and answers with its address. */
  readonly serve: { readonly ask: { readonly side: UploadSideName }; readonly answer: string };
  /** Connects a caller to all handlers. */
  readonly connect: {
    readonly ask: { readonly side: UploadSideName; readonly addresses: readonly string[] };
    readonly answer: null;
  };
  /** The processor time that the process has used, in microseconds. */
  readonly cpu: { readonly ask: null; readonly answer: number };
  /** Calls for a while. `wireBytes` is what one call and its answer take on the wire, if the platform tells. */
  readonly load: {
    readonly ask: { readonly side: UploadSideName; readonly pending: number; readonly ms: number };
    readonly answer: Load & { readonly calls: number; readonly wireBytes?: number };
  };
}
