import { createNode, defineStream, rawCodec } from "mosaik";
import type { ConfirmingProducer } from "../calls.ts";

const Items = defineStream<Uint8Array>("items", { codec: rawCodec });
const local = { network: "bench confirmed", listen: ["127.0.0.1:0"], mdns: false };

/** A node that retains the stream in its folder, with the default limits. */
export async function openKeeper(dir: string): Promise<{ address: string; stored(): number }> {
  const node = await createNode({ ...local, dir, data: false });
  const history = await node.history.retain(Items);
  return {
    address: node.invite(),
    stored: () => [...history.position.values()].reduce((sum, { sequence }) => sum + sequence, 0),
  };
}

/** A producer on another node, whose sends wait for that keeper. */
export async function openOurs(address: string): Promise<ConfirmingProducer> {
  const node = await createNode({ ...local, seeds: [address] });
  const producer = node.streams.produce(Items, { confirm: true });
  await producer.when.online();
  return { send: (item) => producer.send(item) };
}
