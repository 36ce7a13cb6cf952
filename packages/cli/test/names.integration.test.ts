import { execFileSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:net";
import { streamId } from "@mosaik/primitives";
import {
  createGroupKey,
  createNode,
  defineFunction,
  defineMachine,
  defineStream,
  type Node,
} from "mosaik";
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { asAuthority, emptyFolder, type InvokeOptions, invoke } from "./invoke.ts";

const Orders = defineStream<number>("orders");
const Price = defineFunction<undefined, number>("price");
const common = {
  network: "names",
  secret: randomBytes(32).toString("hex"),
  listen: ["127.0.0.1:0"],
};
let shop: Node;
let other: Node;
let sending: NodeJS.Timeout;

beforeAll(async () => {
  shop = await createNode({ ...common, tags: ["name=shop-1"] });
  other = await createNode({ ...common, seeds: shop.addresses });
  const orders = shop.streams.produce(Orders);
  other.streams.consume(Orders);
  shop.functions.serve(Price, () => 7);
  sending = setInterval(() => {
    orders.trySend(1);
    other.functions.call(Price).catch(() => {}); // The last call may outlast the nodes.
  }, 1_000);
});
afterAll(async () => {
  clearInterval(sending);
  await Promise.all([shop.close(), other.close()]);
});

function mosaik(args: readonly string[], options: InvokeOptions = {}) {
  const env = { MOSAIK_SECRET: common.secret };
  return invoke([...args, "-n", "names", "-s", shop.addresses[0] ?? ""], { env, ...options });
}
const json = async (...args: string[]) => JSON.parse((await mosaik([...args, "--json"])).out);
const errorOf = async (...args: string[]) =>
  JSON.parse((await mosaik([...args, "--json"])).err.trim().split("\n").at(-1) ?? "").error;
const printed = (id: string): string => `${id.slice(0, 8)}…`;

test("commands accept ids as tables print them", async () => {
  const stream = printed(streamId("orders"));
  const peer = printed(shop.peer);
  expect(await json("streams", "sub", stream, "--peer", peer, "--limit", "1")).toMatchObject({
    item: 1,
  });
  expect(await json("streams", "pub", stream, "2")).toMatchObject({ stream: "orders", sent: 1 });
  // The consumer has not read the item of `pub`, so that producer has a row too.
  expect((await json("streams", "show", stream)).subscriptions).toContainEqual(
    expect.objectContaining({ producer: shop.peer, consumer: other.peer }),
  );
  expect((await json("peers", "ls", "--stream", stream)).peers).toMatchObject([{ name: "shop-1" }]);
  const [{ function: id }] = (await json("functions", "ls")).functions;
  expect(await json("functions", "call", printed(id), "--peer", peer)).toMatchObject({ output: 7 });
});

test("an error repeats a mistyped name", async () => {
  const errors = await Promise.all([
    errorOf("streams", "sub", "ordres", "--timeout", "3s"),
    errorOf("streams", "pub", "odrers", "1", "--timeout", "3s"),
    errorOf("streams", "sub", "orders", "--peer", "shop-7"),
    errorOf("functions", "call", "price", "--peer", "shop-7"),
  ]);
  expect(errors.map(({ code, message }) => `${code}: ${message}`)).toEqual([
    "NOT_FOUND: no node produces the stream 'ordres'",
    "NOT_FOUND: no node consumes the stream 'odrers', so nothing was sent",
    "NOT_FOUND: no node that matches --peer shop-7 produces the stream 'orders'",
    "NOT_FOUND: no node serves the function 'price' among those that match --peer shop-7",
  ]);
});

test("a steady item a second is shown as one", async () => {
  for (let readings = 0; readings < 3; readings++) {
    const [{ itemsPerSecond, bytesPerSecond }] = (await json("streams", "ls")).streams;
    expect(itemsPerSecond).toBe(1);
    expect(bytesPerSecond).toBeGreaterThan(0);
    expect((await json("functions", "ls")).functions).toMatchObject([{ callsPerSecond: 1 }]);
  }
});

test("a name that two handlers have is refused, and the error has their ids", async () => {
  await using twin = await createNode({ ...common, seeds: shop.addresses, tags: ["name=shop-1"] });
  twin.functions.serve(Price, () => 8);
  await vi.waitUntil(() => shop.discovery.catalog.value.peers.has(twin.peer), { timeout: 60_000 });
  const { code, message } = await errorOf("functions", "call", "price", "--peer", "shop-1");
  expect(code).toBe("USAGE");
  for (const { peer } of [shop, twin]) expect(message).toContain(peer);
});

test("a refusal does not ask for the authority key that was given", async () => {
  const Stock = defineMachine("stock", {
    initial: () => ({ n: 0 }),
    apply: { add: (state) => ++state.n },
  });
  const group = await shop.groups.join(Stock, {
    key: createGroupKey(),
    founders: 1,
    storage: "memory",
  });
  await group.execute("add");
  const error = await errorOf("groups", "step-down", "stock", "--yes", ...asAuthority);
  expect(error).toMatchObject({
    code: "NOT_ALLOWED",
    try: expect.stringContaining("mosaik id peer"),
  });
  expect(error.try).not.toContain("--authority-key");
});

test("bash completes a default name after its @", async () => {
  const names = (await mosaik(["names", "peers"])).out;
  const [name = "", script = ""] = /^(.+)@.+$/m.exec(names) ?? [];
  expect(name).toContain(other.peer.slice(0, 4));
  const program = `${(await invoke(["completion", "bash"])).out}
    _mosaik_names() { echo "$NAMES"; }
    COMP_LINE="mosaik data drain ${script}@" COMP_WORDS=(mosaik data drain ${script} @) COMP_CWORD=4
    COMP_POINT=\${#COMP_LINE}
    _mosaik mosaik @; echo "\${COMPREPLY[@]}"`;
  const env = { ...process.env, NAMES: names };
  expect(script + execFileSync("bash", { input: program, env, encoding: "utf8" }).trim()).toBe(
    name,
  );
});

test("inspect takes a free port, unless the one in use was named", async () => {
  const taken = createServer().listen(4_181, "127.0.0.1");
  onTestFinished(() => void taken.close());
  await once(taken, "listening").catch(() => {}); // Then another program uses it, which does as well.
  const inspect = ["inspect", "--no-open", "--page", emptyFolder];
  const { out } = await mosaik(inspect, { until: /serving/ });
  expect(new URL(JSON.parse(out).url).port).not.toBe("4181");
  expect(await errorOf(...inspect, "--port", "4181")).toMatchObject({
    code: "LISTEN_FAILED",
    try: expect.stringContaining("--port 0"),
  });
});
