import { discovery } from "@mosaik/discovery";
import { rawCodec } from "@mosaik/primitives";
import { defineStream, type Producer, streams } from "@mosaik/streams";
import { composeNode } from "@mosaik/transport";
import { libp2pTransport } from "@mosaik/transport/libp2p";
import type { Place, SharingSide } from "../calls.ts";

const Items = defineStream<Uint8Array>("items", { codec: rawCodec });

/** Ten processes on two cores: one that gets no turn for seconds is not lost. */
const silenceMaxMs = 60_000;

/** A consumer group of `@mosaik/streams`. */
export async function openOurs({ addresses }: Place): Promise<SharingSide> {
  const node = await composeNode({
    network: "bench",
    seeds: addresses,
    transport: libp2pTransport({ listen: ["/ip4/127.0.0.1/tcp/0"] }),
    tuning: { connections: { silenceMaxMs } },
    services: { discovery: discovery(), streams: streams() },
  });
  let producer: Producer<Uint8Array> | undefined;
  const produced = () => {
    producer ??= node.streams.produce(Items);
    return producer;
  };
  if (addresses.length === 0) produced();
  return {
    address: node.addresses[0] ?? "",
    async join(process) {
      const worker = node.streams.work(Items, (item) => process(item), { group: "workers" });
      await worker.when.subscribed();
    },
    ready: async (members) => {
      await produced().when.subscribed({ atLeast: members });
    },
    send: (item) => (produced().trySend(item) === "sent" ? undefined : produced().send(item)),
    // Items leave at the end of the turn. The producer's flush() would wait until the members have finished them.
    flush: async () => {},
  };
}
