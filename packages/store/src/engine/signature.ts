/**
 * Lets a client call an operation without importing the code that runs it. An operation is one object, so a bundler
 * cannot leave its `run` out of a page that only sends it. An operation with much code therefore has a signature, which
 * its definition includes, and which clients wrap in {@link remoteWrite} or {@link remoteRead}.
 *
 * @module
 */

import { MosaikError } from "@mosaik/primitives";
import {
  defineRead,
  defineWrite,
  type Operation,
  type ReadOperation,
  type WriteOperation,
} from "./operation.ts";

/** The part of an operation that a client needs to send it and to read its result. */
export type Signature<Input, Output> = Pick<
  Operation<Input, Output>,
  "name" | "since" | "input" | "output" | "keysOf"
>;

/** A write that a client can send, but cannot run itself. */
export function remoteWrite<Input, Output>(
  signature: Signature<Input, Output>,
): WriteOperation<Input, Output> {
  return defineWrite({ ...signature, needs: onlyOnDataNodes, run: onlyOnDataNodes });
}

/** A read that a client can send, but cannot run itself. */
export function remoteRead<Input, Output>(
  signature: Signature<Input, Output>,
): ReadOperation<Input, Output> {
  return defineRead({ ...signature, needs: onlyOnDataNodes, run: onlyOnDataNodes });
}

/** Refuses what only the data nodes can do. A client tries that only when it runs the operations of a transaction. */
export function onlyOnDataNodes(): never {
  throw new MosaikError("UNSUPPORTED", "this operation cannot be used in a transaction");
}
