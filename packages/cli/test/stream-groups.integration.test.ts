import { createNode, defineStream, silentLogger } from "mosaik";
import { expect, test } from "vitest";
import { invoke } from "./invoke.ts";
import { golden } from "./transcript.ts";

const Orders = defineStream<number>("orders");

test("the commands show the backlog and the losses of consumer groups", async () => {
  await using node = await createNode({
    network: "pipeline",
    listen: ["127.0.0.1:0"],
    log: silentLogger,
  });
  const join = ["--network", "pipeline", "--seed", node.addresses[0] ?? ""];
  const json = async (...args: string[]) =>
    JSON.parse((await invoke([...args, ...join, "--json"])).out);
  const producer = node.streams.produce(Orders, {
    requiredGroups: ["ledger"],
    lag: { maxItems: 10 },
    onlineWhen: { atLeast: 1 },
  });
  expect(producer.trySend(0)).toBe("offline");
  let handled = 0;
  node.streams.work(Orders, "ledger", () => void handled++);
  const archive = node.streams.work(Orders, "archive", () => {});
  await producer.when.subscribed({ atLeast: 2 });
  await archive.close();
  await expect.poll(() => producer.consumers.length, { timeout: 30_000 }).toBe(1);
  for (let item = 0; item < 30; item++) await producer.send(item, { until: "queued" });
  await expect.poll(() => handled, { timeout: 30_000 }).toBe(30);

  expect(await json("streams", "ls")).toMatchObject({
    streams: [{ dropped: 20, waitingItems: 10, refusedSends: 1 }],
  });
  const site = { nodes: [{ name: "source", peer: node.peer }], join };
  await golden(site, "streams-show-groups", ["streams", "show", "orders"]);
  expect((await json("status")).problems).toContainEqual(
    expect.objectContaining({ title: "The consumer group archive of orders loses items" }),
  );
});

test("each consumer of a node has a row, even if it has no subscription", async () => {
  await using node = await createNode({
    network: "rows",
    listen: ["127.0.0.1:0"],
    log: silentLogger,
  });
  node.streams.produce(Orders, { maxConsumers: 2 });
  await node.streams.consume(Orders).when.subscribed();
  await node.streams.consume(Orders).when.subscribed();
  const third = node.streams.consume(Orders);
  await expect.poll(() => third.refusals.size, { timeout: 30_000 }).toBe(1);
  const join = ["--network", "rows", "--seed", node.addresses[0] ?? ""];
  const { out } = await invoke(["streams", "show", "orders", ...join, "--json"]);
  const states = JSON.parse(out).subscriptions.map(({ state }: { state: string }) => state);
  expect(states.sort()).toEqual(["refused: no-capacity", "subscribed", "subscribed"]);
});
