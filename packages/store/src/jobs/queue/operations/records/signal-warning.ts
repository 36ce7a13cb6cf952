import { decodeKey } from "../../../../engine/encoding/key-format.ts";
import type { WriteWarning } from "../../../../engine/operation.ts";
import type { Key } from "../../../../engine/table.ts";
import type { SentSignal } from "./fields.ts";

/** The warning about a signal that was left out although it has another value. */
export function otherSignalWarning(job: Key, { signal, signalId }: SentSignal): WriteWarning {
  const message =
    "a signal was left out as a duplicate, although its value differs from that of the original with its id; " +
    "give each signal its own id";
  const facts = { id: decodeKey(job), signal, signalId: signalId && decodeKey(signalId) };
  return { message, facts };
}
