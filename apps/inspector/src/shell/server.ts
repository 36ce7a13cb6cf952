import { MosaikError, superjsonCodec } from "@mosaik/primitives";
import { superjsonText } from "@mosaik/primitives/internal";
import { signal } from "@preact/signals";
import type {
  ChangeName,
  InputOf,
  OutputOf,
  ReadName,
} from "../../../../packages/cli/src/inspector/procedures/index.ts";
import type { CallAnswer } from "../../../../packages/cli/src/inspector/wire.ts";

export type { ChangeName, InputOf, OutputOf, ReadName };

/** Why this page may not change anything, as a sentence for the user. It is `undefined` if the page may act. */
export const whyReadOnly = signal<string | undefined>("The page is still connecting.");

/** False if the user may only read. Unlike {@link whyReadOnly}, it does not depend on the rights to stored data. */
export const userMayChange = signal(true);

/** The number of changes that this page has finished. Whatever is being shown is read again when it grows. */
export const changesMade = signal(0);

/** The error of the last call at which the server did not let this user in at all, as after a logout. */
export const lastRefusal = signal<MosaikError | undefined>(undefined);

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

/** What it means for a read and for a change that no answer has arrived. */
const lost = {
  UNAVAILABLE: "the inspector's server did not answer",
  UNKNOWN_OUTCOME:
    "the inspector's server did not answer, so the change may or may not have been made",
} as const;
type Lost = keyof typeof lost;

async function call(
  name: string,
  input: unknown,
  codeIfLost: Lost,
  signal?: AbortSignal,
): Promise<unknown> {
  const response = await post(name, input, signal).catch((cause: unknown) => {
    throw new MosaikError(codeIfLost, lost[codeIfLost], { cause });
  });
  const answer = await answerOf(response);
  if (answer?.ok === true) return answer.value;
  const error = errorOf(answer, response, codeIfLost);
  // A user who lacks only the right to this one call is still signed in.
  if (error.code === "NOT_ALLOWED" && (answer?.isStranger ?? true)) lastRefusal.value = error;
  throw error;
}

/** Sends a request to the server. Its address is relative to the page, which may be mounted anywhere. */
export function post(name: string, input: unknown, signal?: AbortSignal): Promise<Response> {
  return fetch(`${location.origin}${location.pathname.replace(/\/$/, "")}/api/${name}`, {
    method: "POST",
    headers: { "content-type": "application/json" },
    body: superjsonText(input),
    redirect: "manual", // A redirect leads to the application's login page.
    signal: signal ?? null,
  });
}

/** Returns the error that a response reports. */
export async function failureOf(response: Response, codeIfLost: Lost): Promise<MosaikError> {
  return errorOf(await answerOf(response), response, codeIfLost);
}

/** Returns `undefined` if the response is not from the inspector, but from a proxy or the application. */
async function answerOf(response: Response): Promise<CallAnswer | undefined> {
  const bytes = await response.arrayBuffer().catch(() => new ArrayBuffer(0));
  const decoded = superjsonCodec.decode(new Uint8Array(bytes));
  const isAnswer = decoded.ok && "ok" in Object(decoded.value);
  return isAnswer ? (decoded.value as CallAnswer) : undefined; // The server and the page are one release.
}

function errorOf(
  answer: CallAnswer | undefined,
  { type, status }: Response,
  code: Lost,
): MosaikError {
  if (answer?.ok === false) return new MosaikError(answer.code, answer.message);
  if (type === "opaqueredirect" || status === 401 || status === 403) {
    const message =
      "The server has refused this page. Reload it and sign in again, or open the new URL of mosaik inspect.";
    return new MosaikError("NOT_ALLOWED", message);
  }
  return new MosaikError(code, `${lost[code]} (HTTP status ${status})`);
}
