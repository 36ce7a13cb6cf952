import { MosaikError, type Schema } from "@mosaik/primitives";
import { validate } from "@mosaik/primitives/internal";
import { spaceOfMachine } from "@mosaik/store/internal";
import type { Action, Section } from "@mosaik/transport";
import { view } from "./app.ts";
import { change, read, userMayChange, whyReadOnly } from "./server.ts";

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
  return openAccessOf(peer)?.actions?.includes(name) === true;
}

/** Why an action cannot run on a node, with the remedy. It is `undefined` if the action can run. */
export function whyNotActOn(peer: string, action: { readonly name: string }): string | undefined {
  if (mayActOn(peer, action)) return undefined;
  if (!userMayChange.value) return whyReadOnly.value;
  const access = openAccessOf(peer);
  if (access === undefined)
    return "The node cannot be inspected at the moment. Check that it runs.";
  if (access.actions !== undefined)
    return "The node does not offer this action. Check its release.";
  return "The inspector's node is not an operator of this node. It needs a direct connection, and --authority-key or a ticket with the grant operate:node.";
}

const needsAuthority =
  "needs the grant operate:node, because the network's secret does not open a group. If the members have no authority, restart each with one. Then start the inspector with --authority-key, or give its node a ticket with that grant.";

/** Why the rights of the server's node do not let it change a group through a member, with the remedy. */
export function whyNotActOnGroup(
  peer: string,
  group: { readonly name: string },
): string | undefined {
  const isRefused = isOwnGroup(group) && openAccessOf(peer)?.restricted?.mayAct === false;
  return isRefused && userMayChange.value ? `This ${needsAuthority}` : undefined;
}

/** Why the server's node may not read the log or the state of a group from a member, with the remedy. */
export function whyNotReadGroup(
  peer: string,
  group: { readonly name: string },
): string | undefined {
  if (!isOwnGroup(group) || openAccessOf(peer)?.restricted?.mayRead !== false) return undefined;
  return `From another machine or as another user, this ${needsAuthority}`;
}

/** The groups of the data nodes have a public key, so they need no more rights than their nodes. */
function isOwnGroup({ name }: { readonly name: string }): boolean {
  return spaceOfMachine(name) === undefined;
}

function openAccessOf(peer: string) {
  const { access } = view.value.snapshot.peers.get(peer) ?? {};
  return access?.state === "open" ? access : undefined;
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
