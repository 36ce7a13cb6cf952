import { MosaikError, type Schema } from "@mosaik/primitives";
import { validate } from "@mosaik/primitives/internal";
import type { Action, Section } from "@mosaik/transport";
import { view } from "./app.ts";
import { change, read } from "./server.ts";

/** Reads a section of a node's diagnostics through the server. */
export async function readSection<Value, Query>(
  peer: string,
  { name, version, value }: Section<Value, Query>,
  query: Query,
  signal: AbortSignal,
): Promise<Value> {
  return checked(value, await read("node.read", { peer, name, version, query }, signal));
}

/** True if both the user and the server's node may run an action on a node. */
export function mayActOn(peer: string, { name }: { readonly name: string }): boolean {
  const { access } = view.value.snapshot.peers.get(peer) ?? {};
  return access?.state === "open" && access.actions?.includes(name) === true;
}

/** Runs an action on a node through the server. */
export async function actOn<Input, Output>(
  peer: string,
  { name, version, output }: Action<Input, Output>,
  input: Input,
): Promise<Output> {
  return checked(output, await change("node.act", { peer, name, version, input }));
}

function checked<Value>(schema: Schema<Value>, value: unknown): Value {
  const result = validate(schema, value);
  if (result.ok) return result.value;
  const message = "the answer of the node does not match its schema";
  throw new MosaikError("UNREADABLE_VALUE", message, { cause: result.error });
}
