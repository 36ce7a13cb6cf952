import { MosaikError } from "@mosaik/primitives";

/** An export of `ws` that its type declarations lack. */
interface WithSender {
  readonly Sender: { frame(data: Uint8Array, options: { opcode: number; mask: true }): unknown };
}

/** `ws` masks frames of less than 48 bytes without `bufferutil`. */
const probeBytes = 1024;

/**
 * Checks that `ws` can mask frames. Next.js with webpack replaces the optional package `bufferutil`
 * with an empty module, which `ws` takes for the real package. A listener would then start, but
 * throw an uncaught error in every handshake, so that no peer could ever join.
 *
 * @throws `INCOMPATIBLE` if masking fails.
 */
export async function checkWebSocketMasking(): Promise<void> {
  const { Sender } = (await import("ws")) as unknown as WithSender; // see `WithSender`
  try {
    Sender.frame(Buffer.alloc(probeBytes), { opcode: 2, mask: true });
  } catch (cause) {
    throw new MosaikError(
      "INCOMPATIBLE",
      'cannot listen on a WebSocket address, because a bundler has replaced "bufferutil", an optional dependency of "ws", with an empty module: set the environment variable WS_NO_BUFFER_UTIL=1',
      { detail: "runtime", cause },
    );
  }
}
