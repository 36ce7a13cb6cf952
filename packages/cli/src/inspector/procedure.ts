import type { PeerId } from "@mosaik/primitives";
import type { DataNode, KeyspaceServices } from "@mosaik/store";
import type { DiagnosticsClient } from "@mosaik/transport";
import type * as v from "valibot";
import type { CliNode } from "../network/join.ts";

/** What the inspector needs of a node. Every node from `createNode` has it. */
export type InspectorNode = CliNode &
  KeyspaceServices & { readonly dataNode?: DataNode | undefined };

/** What a procedure works with. */
export interface ProcedureContext {
  /** The server's node. It is an ordinary client, and the data nodes check its rights. */
  readonly node: InspectorNode;
  /** The read key of the other nodes, if one was given. */
  readonly readKey: string | undefined;
  /** Aborts after a time limit, and for a read also when the page stops waiting. */
  readonly signal: AbortSignal;
  /** Returns the connection to the diagnostics of a peer, if the server has one open. */
  readonly inspectionOf?: (peer: PeerId) => DiagnosticsClient | undefined;
}

/**
 * The right to stored data that the server's node needs for a procedure: to list names and counts,
 * to read contents, or to act. A procedure that only passes a request on to the diagnostics of a
 * node needs `"none"`, because that node checks the request itself.
 */
export type DataRight = "none" | "list" | "read" | "act";

/**
 * A function that the page can call by its name in the table of procedures. Its input and its
 * output can be anything that superjson can encode.
 */
export interface Procedure<
  Kind extends "read" | "change" = "read" | "change",
  Input extends v.GenericSchema = v.GenericSchema,
  Output = unknown,
> {
  readonly kind: Kind;
  readonly needs: DataRight;
  readonly input: Input;
  run(input: v.InferOutput<Input>, context: ProcedureContext): Promise<Output>;
}

/**
 * Declares a procedure that changes nothing. Everyone who may enter the inspector can call it, if
 * the server's node has the right that it `needs`.
 */
export function defineQuery<Input extends v.GenericSchema, Output>(
  input: Input,
  run: (input: v.InferOutput<Input>, context: ProcedureContext) => Promise<Output>,
  needs: Exclude<DataRight, "act"> = "read",
): Procedure<"read", Input, Output> {
  return { kind: "read", needs, input, run };
}

/**
 * Declares a procedure that changes something. Before it runs, the server checks that both the user
 * and its own node may act, and it logs who made the call.
 */
export function defineMutation<Input extends v.GenericSchema, Output>(
  input: Input,
  run: (input: v.InferOutput<Input>, context: ProcedureContext) => Promise<Output>,
  needs: "none" | "act" = "act",
): Procedure<"change", Input, Output> {
  return { kind: "change", needs, input, run };
}
