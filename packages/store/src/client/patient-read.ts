import { isMosaikError } from "@mosaik/primitives";
import { sleep } from "@mosaik/primitives/internal";
import { workerBackoff } from "../config.ts";
import type { Call } from "../engine/operation.ts";
import type { KeyspaceClient, OrderOptions } from "./client.ts";
import type { SpaceRead } from "./space-client.ts";

/** Repeats a read for as long as the data nodes are unavailable. @throws any other error, or the reason of the signal. */
export async function readPatiently<Output>(
  client: KeyspaceClient,
  read: Call<Output>,
  options: OrderOptions,
): Promise<SpaceRead<Output>> {
  for (;;) {
    try {
      return await client.read(read, options);
    } catch (error) {
      if (!isMosaikError(error) || !error.retryable) throw error;
      await sleep(client.context.clock, workerBackoff.longestMs, options.signal);
    }
  }
}
