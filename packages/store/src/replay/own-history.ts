import type { StreamIdentity } from "@mosaik/streams";
import {
  framesCost,
  type OwnHistory,
  type OwnItems,
  type OwnRange,
} from "@mosaik/streams/advanced";
import { fetchWindowBytes, gapTimeoutMsDefault, type HistoryEnvironment } from "../config.ts";
import { firstOf } from "../frames.ts";
import { ReplayReader } from "./replay-reader.ts";

/** The retained items of this node's producers, for consumer groups that fell behind. */
export function ownHistory(environment: HistoryEnvironment): OwnHistory {
  const { catalog } = environment.discovery;
  return {
    isRetained: ({ id }) =>
      catalog.value.me.offers.get("stream.history")?.has(id) === true ||
      [...catalog.value.offering("stream.history", id)].length > 0,
    read: (stream, range) => readRange(environment, stream, range),
  };
}

function readRange(
  environment: HistoryEnvironment,
  definition: StreamIdentity,
  { incarnation, from, to, bytesMax }: OwnRange,
): Promise<OwnItems> {
  const self = environment.context.peer;
  const batches: OwnItems["batches"][number][] = [];
  let [end, bytes] = [from, 0];
  return new Promise((resolve) => {
    const finishAt = (sequence: number): void => {
      end = Math.max(end, Math.min(sequence, to));
      if (end < to && bytes < bytesMax) return;
      resolve({ batches, end });
      environment.context.clock.soon(() => reader.close());
    };
    const reader = new ReplayReader({
      environment,
      definition,
      alsoReads: [],
      start: () => ({ kind: "at", offset: { incarnation, sequence: from } }),
      producers: ({ peer }) => peer === self,
      servers: () => true,
      own: true,
      readsOwnHistory: true,
      sinceMs: undefined,
      gapTimeoutMs: gapTimeoutMsDefault,
      subscribesFirst: false,
      windowBytes: fetchWindowBytes,
      listener: {
        onItems: (origin, batch) => {
          const { sequence } = origin;
          if (origin.producer !== self || sequence >= to || bytes >= bytesMax) return;
          origin.acknowledge(framesCost(batch.frames, batch.items));
          const wanted = firstOf(batch, to - sequence, Number.POSITIVE_INFINITY);
          batches.push({ ...wanted, sequence });
          bytes += wanted.frames.byteLength;
          finishAt(sequence + wanted.items);
        },
        onGap: (_producer, gap) => finishAt(gap.to ?? to),
        onLiveChanged: () => {},
      },
    });
  });
}
