import { MosaikError, superjsonCodec } from "@mosaik/primitives";
import { formatBytes, inspectable } from "@mosaik/primitives/internal";
import { Cursor, end, isObject } from "../../machine/plain-state/cursor.ts";
import type { AnyMember } from "../joined-group.ts";

/** The largest answer for an operator, in bytes. It is encoded in one step, and must fit into one message. */
const answerBytesMax = 500_000;

/** The queries of the version in force. The machine of the data nodes has none that returns plain data. */
export function queryNamesOf({ definition, version }: AnyMember): string[] {
  if (definition.isBuiltIn) return [];
  const { versions } = definition;
  const inForce = versions.find((each) => each.version === version.present)?.names.query;
  return (versions.at(-1)?.names.query ?? []).filter((name) => inForce?.includes(name) ?? true);
}

/**
 * Runs a weak query for an operator. The input and the answer are superjson, because the codecs of a machine are only
 * for its commands and their results.
 *
 * @throws `MosaikError`, whatever the query does.
 */
export function answerOperator(member: AnyMember, name: string, encoded: Uint8Array): Uint8Array {
  checkCanAnswer(member, name);
  const input = superjsonCodec.decode(encoded);
  if (!input.ok)
    throw new MosaikError("INVALID_VALUE", `the input cannot be read: ${input.error.message}`);
  const answer = orFail(`the query "${name}" threw`, () =>
    member.machine.replica.liveAnswer({ name, input: input.value }),
  );
  const bytes = orFail(`the answer of "${name}" cannot be sent:`, () =>
    mayFit(answer) ? superjsonCodec.encode(answer) : undefined,
  );
  if (bytes !== undefined && bytes.length <= answerBytesMax) return bytes;
  throw new MosaikError(
    "TOO_LARGE",
    `the answer of "${name}" is larger than ${formatBytes(answerBytesMax)}: ask for less, or query a backup with readSnapshot()`,
  );
}

function checkCanAnswer(member: AnyMember, name: string): void {
  const { definition, version, failure } = member;
  if (definition.isBuiltIn) {
    const message =
      "this group holds the shared data and has no queries: see mosaik collections ls, mosaik queues ls, or mosaik event-logs ls";
    throw new MosaikError("NOT_FOUND", message);
  }
  if (failure !== undefined)
    throw new MosaikError("UNAVAILABLE", `this member has stopped: ${failure.message}`);
  // Its machine still has the initial state, which would pass for the state of the group.
  if (!member.isReadable || !member.requests.isServing)
    throw new MosaikError("UNAVAILABLE", "this member has not received the state of its group yet");
  const names = queryNamesOf(member);
  if (names.includes(name)) return;
  const known = names.map((one) => `"${one}"`).join(", ") || "none";
  throw new MosaikError(
    "NOT_FOUND",
    `version ${version.present} of the machine "${definition.name}" is in force, and has no query "${name}": it has ${known}`,
  );
}

function orFail<Value>(what: string, run: () => Value): Value {
  try {
    return run();
  } catch (cause) {
    throw new MosaikError("HANDLER_FAILED", `${what} ${String(inspectable(cause))}`, { cause });
  }
}

/**
 * False if an answer is certainly too large. It stops at the limit, because encoding a whole state only to refuse it
 * would hold up heartbeats.
 *
 * @throws if the answer is not plain data, or contains itself.
 */
function mayFit(answer: unknown): boolean {
  let bytesLeft = answerBytesMax;
  const parents = new Set<object>();
  const fits = (item: unknown, parent: Cursor | string): boolean => {
    bytesLeft -= leastBytesOf(item);
    if (bytesLeft < 0 || !isObject(item)) return bytesLeft >= 0;
    if (parents.has(item)) throw new TypeError("it contains itself");
    parents.add(item);
    const cursor = new Cursor(item, parent);
    for (let next = cursor.next(); next !== end; next = cursor.next())
      if (!fits(next, cursor)) return false;
    parents.delete(item);
    return true;
  };
  return fits(answer, "answer");
}

/** A lower bound for the encoded size of an item without its children. */
function leastBytesOf(item: unknown): number {
  if (typeof item === "string" || Array.isArray(item)) return 1 + item.length;
  if (item instanceof Map || item instanceof Set) return 1 + item.size;
  return ArrayBuffer.isView(item) ? 1 + item.byteLength : 1;
}
