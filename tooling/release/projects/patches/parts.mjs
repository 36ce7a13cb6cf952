// Sends an item between two nodes that are composed from parts. With `--groups`, they also have that service.
import assert from "node:assert/strict";
import { discovery } from "@mosaik/discovery";
import { defineStream, streams } from "@mosaik/streams";
import { composeNode } from "@mosaik/transport";
import { libp2pTransport } from "@mosaik/transport/libp2p";

const { groups } = process.argv.includes("--groups") ? await import("@mosaik/groups") : {};

function start(seeds) {
  return composeNode({
    network: "shop",
    seeds,
    transport: libp2pTransport({ listen: ["127.0.0.1:0"] }),
    services: { discovery: discovery(), streams: streams(), ...(groups && { groups: groups() }) },
  });
}

const Readings = defineStream("readings");
const hub = await start([]);
const sensor = await start([hub.invite()]);
const readings = hub.streams.consume(Readings);
await sensor.streams.produce(Readings).send(21);
assert.equal(await readings.receive({ timeoutMs: 60_000 }), 21);
await sensor.close();
await hub.close();
