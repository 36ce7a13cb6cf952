import type { PeerId } from "@mosaik/primitives";
import { abortable, Deadline } from "@mosaik/primitives/internal";
import type { ServiceContext } from "@mosaik/transport";
import { dataNodeDialTimeoutMs } from "../config.ts";
import type { Call } from "../engine/operation.ts";
import { decodeReadOutcome } from "../engine/requests.ts";
import { keyspaceProtocol } from "../engine/wire.ts";
import { encodeCheckedRead } from "./requests.ts";

/**
 * Sends a read to one particular data node, once and over a link of its own. A client's usual reads go to whichever data
 * node serves it best, which is of no use for a question about the data node itself.
 *
 * @returns The output, or `undefined` if the data node has refused the read or has not answered in time.
 */
export async function readFrom<Output>(
  context: ServiceContext,
  { space, peer }: { readonly space: string; readonly peer: PeerId },
  call: Call<Output>,
  signal: AbortSignal,
): Promise<Output | undefined> {
  using deadline = new Deadline(context.clock, dataNodeDialTimeoutMs, { signal });
  try {
    const link = await context.open(keyspaceProtocol(space), peer, { signal: deadline.signal });
    const answer = Promise.withResolvers<Uint8Array | undefined>();
    link.listen({
      message: (reply) =>
        answer.resolve(reply.kind === "answers" ? reply.answers[0]?.[1] : undefined),
      closed: () => answer.resolve(undefined),
    });
    link.send({ kind: "read", reads: [[0, encodeCheckedRead(call, undefined)]] });
    const outcome = await abortable(answer.promise, deadline.signal).finally(() => link.close());
    return outcome && decodeReadOutcome(outcome, call).output;
  } catch {
    return undefined;
  }
}
