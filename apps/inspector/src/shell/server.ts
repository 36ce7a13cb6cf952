import { type ErrorCode, MosaikError, superjsonCodec } from "@mosaik/primitives";
import { signal } from "@preact/signals";
import type {
  ChangeName,
  InputOf,
  OutputOf,
  ReadName,
} from "../../../../packages/cli/src/inspector/procedures/index.ts";

export type { ChangeName, InputOf, OutputOf, ReadName };

/** Why this page may not change anything, as a sentence for the user. It is `undefined` if the page may act. */
export const whyReadOnly = signal<string | undefined>(undefined);

/** The number of changes that this page has finished. Whatever is being shown is read again when it grows. */
export const changesMade = signal(0);

/**
 * Calls a reading procedure of the server once. A component uses `useRead` instead.
 *
 * @throws `MosaikError` with the code and message of the server's error.
 */
export function read<Name extends ReadName>(
  name: Name,
  input: InputOf<Name>,
  signal?: AbortSignal,
): Promise<OutputOf<Name>> {
  return call(name, input, "UNAVAILABLE", signal) as Promise<OutputOf<Name>>; // The server and the page are one release.
}

/**
 * Calls a changing procedure of the server, and then refreshes every `useRead`.
 *
 * @throws `MosaikError` with the code and message of the server's error, or `UNKNOWN_OUTCOME` if no answer arrived.
 */
export async function change<Name extends ChangeName>(
  name: Name,
  input: InputOf<Name>,
): Promise<OutputOf<Name>> {
  try {
    return (await call(name, input, "UNKNOWN_OUTCOME")) as OutputOf<Name>; // As in read().
  } finally {
    changesMade.value += 1;
  }
}

async function call(
  name: string,
  input: unknown,
  codeIfLost: ErrorCode,
  signal?: AbortSignal,
): Promise<unknown> {
  const body = Uint8Array.from(superjsonCodec.encode(input));
  const bytes = await fetch(`api/${name}`, { method: "POST", body, signal: signal ?? null })
    .then((response) => response.arrayBuffer())
    .catch(() => new ArrayBuffer(0));
  const decoded = superjsonCodec.decode(new Uint8Array(bytes));
  if (!decoded.ok) throw new MosaikError(codeIfLost, "the inspector's server did not answer");
  const answer = decoded.value as
    | { ok: true; value: unknown }
    | { ok: false; code: ErrorCode; message: string };
  if (answer.ok) return answer.value;
  throw new MosaikError(answer.code, answer.message);
}
