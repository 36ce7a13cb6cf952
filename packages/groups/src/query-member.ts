import { MosaikError, superjsonCodec } from "@mosaik/primitives";
import type { DiagnosticsClient } from "@mosaik/transport";
import { GroupQuerySection } from "./diagnostics.ts";

/**
 * Runs a weak query on an inspected member, without the definition of its machine. If `online` is false, the member
 * has lost touch with its group, and its state may be out of date.
 *
 * @throws `NOT_FOUND` if the version in force has no such query, `HANDLER_FAILED` if the query throws or its answer is
 * not plain data, `TOO_LARGE` above 500 kB, `UNAVAILABLE` if the member has no usable state, or `NOT_ALLOWED` without
 * the rights of a backup.
 */
export async function queryMember(
  inspection: DiagnosticsClient,
  call: { readonly group: string; readonly name: string; readonly input?: unknown },
  options: { readonly signal?: AbortSignal } = {},
): Promise<{ readonly value: unknown; readonly position: number; readonly online: boolean }> {
  const query = { ...call, input: superjsonCodec.encode(call.input) };
  const outcome = await inspection.read(GroupQuerySection, { ...options, query });
  if (outcome.kind === "error") throw new MosaikError(outcome.code, outcome.message);
  const decoded = superjsonCodec.decode(outcome.value);
  if (!decoded.ok) throw decoded.error;
  return { value: decoded.value, position: outcome.position, online: outcome.online };
}
