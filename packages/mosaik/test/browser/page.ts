import { ConnectionsSection } from "@mosaik/transport";
import { webrtc } from "@mosaik/transport/webrtc";
import { createNode, type Node } from "mosaik";
import { Blocks } from "./definitions.ts";

export { hinderWebRtc } from "./hinder.ts";

let node: Node | undefined;
let sentBlocks = 0;

/** A page of the network, in whatever tab this runs: who it is. */
export async function join(init: { invite: string; straight: boolean }): Promise<string> {
  const { invite, straight } = init;
  node = await createNode({
    network: "pages",
    seeds: [invite],
    ...(straight ? { webrtc: webrtc() } : {}),
  });
  await node.discovery.when.discovered();
  return node.peer;
}

/** Waits for a consumer and sends a number of blocks. */
export async function produce(count: number): Promise<void> {
  const blocks = node?.streams.produce(Blocks);
  await blocks?.when.subscribed();
  for (let n = 0; n < count; n++) await blocks?.send(new Uint8Array(blockBytes).fill(n));
}

/** Sends blocks, ten at a time, until this page leaves. */
export function produceOn(): void {
  const blocks = node?.streams.produce(Blocks);
  sentBlocks = 0;
  const go = async (): Promise<void> => {
    for (let left = 10; left > 0; left--) {
      await blocks?.send(new Uint8Array(blockBytes).fill(sentBlocks));
      sentBlocks += 1;
    }
    setTimeout(() => void go().catch(() => {}), 0);
  };
  blocks?.when.subscribed().then(go, () => {}); // the producer may close first
}

/** The number of blocks that `produceOn` has sent. */
export const sent = (): number => sentBlocks;

/** True if the link of a stream to a peer is on a connection by WebRTC. */
export async function sendsByWebRtc(peer: string): Promise<boolean> {
  await using own = await node?.diagnostics.inspect(node.peer);
  const { path, protocols = {} } = (await own?.read(ConnectionsSection))?.[peer] ?? {};
  return path === "webrtc" && Object.keys(protocols).some((id) => id.includes("/streams/"));
}

/** Bytes of a block. */
export const blockBytes = 1_024;

/** Leaves. */
export async function leave(): Promise<void> {
  await node?.close();
}
