import type { Discovery } from "@mosaik/discovery";
import { MosaikError } from "@mosaik/primitives";
import { waitAtMost } from "@mosaik/primitives/internal";
import type { Keyspace } from "@mosaik/store";
import { placementOffer } from "@mosaik/store/internal";
import type { DiagnosticsService } from "@mosaik/transport";
import { findDataNodes } from "./trust/sources.ts";

/** How long the other data nodes get to answer after the first one, in milliseconds. */
const stragglerMs = 1_000;

/** What a tool may do with the stored data, in addition to listing it. */
export interface DataAccess {
  /** Whether it may show values, jobs, events and the holders of locks. */
  readonly mayRead: boolean;
  /** Whether it is an operator, who may change the data by hand. */
  readonly mayAct: boolean;
}

/**
 * Asks the data nodes what a tool may do, and returns the most that any of them allows. It works without a majority.
 *
 * Data nodes check the grants of every request, but a network without grants lets every program read and write. There,
 * a tool keeps to this answer, so that whoever was given only a read key cannot change anything with it.
 *
 * @param options - `readKey` is the read key, if the tool has one.
 * @throws `NOT_ALLOWED` if the tool may not even list the data, and `UNAVAILABLE` if no data node is running.
 */
export async function dataAccessOf(
  node: {
    readonly discovery: Discovery;
    readonly diagnostics: DiagnosticsService;
    readonly data: Keyspace;
  },
  {
    readKey,
    signal,
  }: { readonly readKey?: string | undefined; readonly signal?: AbortSignal | undefined },
): Promise<DataAccess> {
  const catalog = node.discovery.catalog.value;
  // An application that mounts the inspector may be a data node itself. It may hold the data, and is its own operator.
  if (catalog.me.offers.get(placementOffer.kind)?.has(placementOffer.id))
    return { mayRead: true, mayAct: true };
  const { dataNodes } = await findDataNodes(node);
  if (dataNodes.length === 0)
    throw new MosaikError("UNAVAILABLE", "the network has no running data node");
  const answered = new AbortController();
  const options = {
    signal: AbortSignal.any([answered.signal, ...(signal ? [signal] : [])]),
    ...(readKey !== undefined && { readKey }),
  };
  const answers: DataAccess[] = [];
  const asking = dataNodes.map(async (peer) => {
    await using inspection = await node.diagnostics.inspect(peer, options);
    answers.push({ mayRead: inspection.mayReadData, mayAct: inspection.mayAct });
  });
  const best = () => answers.find(({ mayAct }) => mayAct) ?? answers.find(({ mayRead }) => mayRead);
  try {
    await Promise.any(asking);
    // While an authority or a key is being rolled out, only some data nodes know it.
    if (!best()?.mayAct)
      await waitAtMost(node.data.client.context.clock, stragglerMs, Promise.allSettled(asking));
    return best() ?? { mayRead: false, mayAct: false };
  } catch (error) {
    const { errors } = error as AggregateError; // the only error of Promise.any
    // A refusal says more than the failure to reach a data node that has just stopped.
    throw errors.find((one) => one?.code === "NOT_ALLOWED") ?? errors[0];
  } finally {
    answered.abort();
  }
}
