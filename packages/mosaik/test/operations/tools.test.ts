/** @module-tag slow */

import { discovery } from "@mosaik/discovery";
import { DismissAction } from "@mosaik/discovery/internal";
import { toolTag } from "@mosaik/primitives/internal";
import { defineStream, streams } from "@mosaik/streams";
import { diagnostics } from "@mosaik/transport";
import { watchNetwork } from "mosaik/operations";
import { expect, test } from "vitest";
import { SimulatedNetwork } from "../../../discovery/test/simulated-network.ts";

const Readings = defineStream("readings");
const services = () => ({ discovery: discovery(), diagnostics: diagnostics(), streams: streams() });

/** The names of a node's events about a visitor that joins, reads a stream and ends, and the node's problems. */
async function visit(tag: string, end: "leave" | "crash") {
  const network = new SimulatedNetwork();
  const seen = { events: new Set<string>(), problems: [] as unknown[] };
  await network.run(async () => {
    const node = await network.start(services());
    node.streams.produce(Readings);
    using watch = watchNetwork(node);
    await watch.settle();
    const own = await node.diagnostics.inspect(node.peer);
    const visitor = await network.start(services(), { tags: [tag] });
    const collect = async (): Promise<void> => {
      for await (const event of own.events({ after: 0 })) {
        if (event.kind === "event" && Object.values(event.facts).includes(visitor.peer))
          seen.events.add(event.name);
      }
    };
    collect().catch(() => {}); // it ends with the node
    visitor.streams.consume(Readings);
    await network.sleep(5_000);
    if (end === "leave") await visitor.close();
    else network.kill(visitor);
    await network.sleep(120_000);
    const { problems, past } = watch.assess();
    seen.problems.push(...problems, ...past, ...node.status.value.problems);
  });
  return { ...seen, events: [...seen.events] };
}

test.each(["leave", "crash"] as const)(
  "a tool makes no events and no problems, if it ends with a %s",
  async (end) => {
    expect(await visit(toolTag, end)).toEqual({ events: [], problems: [] });
  },
);

test.each(["worker", "inspector", "cli"])(
  "a node with the role %s makes events, and its crash is a problem",
  async (role) => {
    const { events, problems } = await visit(role, "crash");
    expect(events).toEqual(
      expect.arrayContaining([
        "connection.opened",
        "peer.discovered",
        "stream.subscribed",
        "connection.closed",
        "peer.departed",
      ]),
    );
    expect(problems).not.toEqual([]);
  },
);

test("a tool that keeps watching remembers a dismissal after the node that was told has left", async () => {
  const network = new SimulatedNetwork();
  await network.run(async () => {
    const told = await network.start(services());
    const lost = await network.start(services());
    using watch = watchNetwork(await network.start(services(), { tags: [toolTag] }));
    await watch.settle();
    network.kill(lost);
    await network.sleep(60_000);
    expect(watch.assess().missing).toMatchObject([{ peer: lost.peer }]);
    const own = await told.diagnostics.inspect(told.peer);
    await own.act(DismissAction, { peer: lost.peer });
    await network.sleep(5_000);
    await told.close();
    await network.sleep(30_000);
    expect(watch.assess().missing).toEqual([]);
  });
});

test("a tool that is refused makes an event", async () => {
  const network = new SimulatedNetwork();
  await network.run(async () => {
    const node = await network.start(services(), { secret: "9c41e7a05d3b86f2c0178e5fb6d2a394" });
    const own = await node.diagnostics.inspect(node.peer);
    const tool = await network.start(services(), {
      tags: [toolTag],
      secret: "5fb6d2a3949c41e7a05d3b86f2c0178e",
    });
    for await (const event of own.events({ after: 0 })) {
      expect(event).toMatchObject({ name: "connection.refused", facts: { peer: tool.peer } });
      break;
    }
  });
});
