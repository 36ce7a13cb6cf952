import type { KeyspaceServices } from "@mosaik/store";
import type * as v from "valibot";
import type { CliNode } from "../network/join.ts";

/** What the inspector needs of a node. Every node from `createNode` has it. */
export type InspectorNode = CliNode & KeyspaceServices;

/** What a procedure works with. */
export interface ProcedureContext {
  /** The server's node. It is an ordinary client, and the data nodes check its rights. */
  readonly node: InspectorNode;
  /** The read key of the other nodes, if one was given. */
  readonly key: string | undefined;
  /** Aborts after a time limit or when the inspector closes, and for a read also when the page stops waiting. */
  readonly signal: AbortSignal;
}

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
  readonly input: Input;
  run(input: v.InferOutput<Input>, context: ProcedureContext): Promise<Output>;
}

/** Declares a procedure that changes nothing. Everyone who may enter the inspector can call it. */
export function defineRead<Input extends v.GenericSchema, Output>(
  input: Input,
  run: (input: v.InferOutput<Input>, context: ProcedureContext) => Promise<Output>,
): Procedure<"read", Input, Output> {
  return { kind: "read", input, run };
}

/**
 * Declares a procedure that changes something. Before it runs, the server checks that both the user
 * and its own node may act, and it logs who made the call.
 */
export function defineChange<Input extends v.GenericSchema, Output>(
  input: Input,
  run: (input: v.InferOutput<Input>, context: ProcedureContext) => Promise<Output>,
): Procedure<"change", Input, Output> {
  return { kind: "change", input, run };
}
