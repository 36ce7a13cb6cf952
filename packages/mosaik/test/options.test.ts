import { describe, expect, it } from "vitest";
import { z } from "zod";
import { SimulatedNetwork } from "../../discovery/test/simulated-network.ts";
import {
  dataNode,
  defineProtocol,
  discovery,
  functions,
  groups,
  keyspaceClient,
  streams,
  views,
} from "../src/advanced.ts";
import {
  createGroupKey,
  defineCell,
  defineCustomMachine,
  defineFunction,
  defineList,
  defineMachine,
  defineMap,
  defineOnce,
  definePriorityQueue,
  defineQueue,
  defineSet,
  defineStream,
  defineView,
} from "../src/index.ts";
import { defineZone, zones } from "../src/zones/index.ts";

const values = { schema: z.number() };
const Numbers = defineStream<number>("numbers");
const Other = defineStream<number>("other");
const Double = defineFunction<number, number>("double");
const sum = {
  from: Numbers,
  acceptPartial: true,
  initial: () => 0,
  reduce: (total: number, n: number) => total + n,
} as const;
const Sum = defineView("sum", sum);
const OtherSum = defineView("other-sum", sum);
const Counts = defineMap("counts", values);
const Everyone = defineZone("everyone", { join: () => true });
const machine = { initial: () => ({}), apply: {} };
const handWritten = {
  create: () => ({ snapshot: () => [], restore: () => {} }),
  apply: {},
};

const services = () => ({
  discovery: discovery(),
  streams: streams(),
  functions: functions(),
  groups: groups({ storage: "memory" }),
  ...keyspaceClient(),
  views: views(),
  zones: zones(),
});

function simulate(test: (network: SimulatedNetwork) => Promise<void>): Promise<void> {
  const network = new SimulatedNetwork();
  return network.run(() => test(network));
}

/** A node with one of everything that has methods with options. */
async function openEverything(network: SimulatedNetwork) {
  const node = await network.start({
    dataNode: dataNode({ founders: "this-node" }),
    ...services(),
  });
  const key = createGroupKey();
  return {
    node,
    key,
    producer: node.streams.produce(Numbers),
    consumer: node.streams.consume(Numbers),
    view: node.views.fold(Sum, { producers: "one" }),
    zone: await node.zones.join(Everyone),
    map: await node.open(Counts),
    set: await node.open(defineSet("set", values)),
    list: await node.open(defineList("list", values)),
    cell: await node.open(defineCell("cell", values)),
    once: await node.open(defineOnce("once", values)),
    ranking: await node.open(definePriorityQueue("ranking", values)),
    queue: await node.open(defineQueue("queue", values)),
  };
}

/** Calls with one wrong argument, as a program that runs without a type checker could make them. */
type Calls = readonly ((wrong: never) => unknown)[];

/** Expects a TypeError from each call: thrown by those in `throwing`, and as a rejection from those in `rejecting`. */
async function expectRefusals(
  { throwing, rejecting }: { readonly throwing: Calls; readonly rejecting: Calls },
  wrong: unknown,
  message: RegExp,
): Promise<void> {
  for (const call of throwing) {
    expect(() => call(wrong as never), `${call}`).toThrow(TypeError);
    expect(() => call(wrong as never), `${call}`).toThrow(message);
  }
  for (const call of rejecting) {
    const promise = call(wrong as never);
    await expect(promise, `${call}`).rejects.toThrow(TypeError);
    await expect(promise, `${call}`).rejects.toThrow(message);
  }
}

/** Valid options together with the wrong ones. */
const plus = <Options>(options: Options, wrong: object): Options => ({ ...options, ...wrong });

it("every function refuses an option that it does not have", () =>
  simulate(async (network) => {
    const everything = await openEverything(network);
    const { node, producer, consumer, view, zone } = everything;
    const { map, set, list, cell, once, ranking, queue } = everything;
    const throwing: Calls = [
      (wrong) => defineStream("a", wrong),
      (wrong) => defineStream("a", { allow: wrong }),
      (wrong) => defineStream("a", { version: 2, previous: { 1: wrong } }),
      (wrong) => defineFunction("a", wrong),
      (wrong) => defineFunction("a", { allow: wrong }),
      (wrong) => defineView("a", plus(sum, wrong)),
      (wrong) => defineZone("a", plus({ join: () => true }, wrong)),
      (wrong) => defineMachine("a", plus(machine, wrong)),
      (wrong) => defineCustomMachine("a", plus(handWritten, wrong)),
      (wrong) => defineMachine("a", { ...machine, allow: wrong }),
      (wrong) => defineProtocol("a", wrong),
      (wrong) => defineMap("a", plus(values, wrong)),
      (wrong) => defineSet("a", plus(values, wrong)),
      (wrong) => defineList("a", plus(values, wrong)),
      (wrong) => defineCell("a", plus(values, wrong)),
      (wrong) => defineOnce("a", plus(values, wrong)),
      (wrong) => definePriorityQueue("a", plus(values, wrong)),
      (wrong) => defineQueue("a", plus(values, wrong)),
      (wrong) => defineQueue("a", { ...values, retry: wrong }),
      (wrong) => defineQueue("a", { ...values, rate: wrong }),
      (wrong) => defineQueue("a", { ...values, retain: wrong }),
      (wrong) => defineQueue("a", { ...values, retainFailed: wrong }),

      (wrong) => streams(wrong),
      (wrong) => streams({ tuning: wrong }),
      (wrong) => functions(wrong),
      (wrong) => functions({ tuning: wrong }),
      (wrong) => zones(wrong),

      (wrong) => node.streams.produce(Other, wrong),
      (wrong) => node.streams.produce(Other, { lag: wrong }),
      (wrong) => node.streams.produce(Other, { egress: wrong }),
      (wrong) => node.streams.produce(Other, { onlineWhen: wrong }),
      (wrong) => node.streams.consume(Other, wrong),
      (wrong) => node.streams.consume(Other, { lag: wrong }),
      (wrong) => node.streams.consume(Other, { lag: { sample: wrong } }),
      (wrong) => node.streams.consume(Other, { onlineWhen: wrong }),
      (wrong) => node.streams.consume(Other, { tuning: wrong }),
      (wrong) => node.streams.produce(Other, { recent: wrong }),
      (wrong) => producer.when.online(wrong),
      (wrong) => producer.when.offline(wrong),
      (wrong) => consumer.when.subscribed(wrong),
      (wrong) => consumer.when.unsubscribed(wrong),
      (wrong) => consumer.batches(wrong),

      (wrong) => node.functions.serve(Double, (n) => 2 * n, wrong),
      (wrong) => node.functions.when.available(Double, wrong),

      (wrong) => node.streams.consume(Other, { start: wrong }),
      (wrong) => consumer.when.caughtUp(wrong),
      (wrong) => node.views.fold(OtherSum, wrong),
      (wrong) => view.when.ready(wrong),
      (wrong) => view.watch(wrong),
      (wrong) => view.entries(wrong),

      (wrong) => zone.produce(Other, wrong),
      (wrong) => zone.consume(Other, wrong),
      (wrong) => zone.serve(Double, (n) => 2 * n, wrong),

      (wrong) => map.watch(wrong),
      (wrong) => map.entries(wrong),
      (wrong) => map.keys(wrong),
      (wrong) => map.values(wrong),
      (wrong) => set.values(wrong),
      (wrong) => ranking.entries(wrong),
      (wrong) => queue.work(() => {}, wrong),
    ];
    const rejecting: Calls = [
      (wrong) => producer.send(1, wrong),
      (wrong) => producer.flush(wrong),
      (wrong) => consumer.receive(wrong),
      (wrong) => node.functions.call(Double, 1, wrong),
      (wrong) => node.functions.callAll(Double, 1, wrong),
      (wrong) => node.zones.join(Everyone, wrong),
      (wrong) => zone.call(Double, 1, wrong),

      (wrong) => node.open(Counts, wrong),
      (wrong) => map.get("a", wrong),
      (wrong) => map.replica(wrong),
      (wrong) => map.increment("a", 1, wrong),
      (wrong) => map.set("a", 1, wrong),
      (wrong) => map.setMany([["a", 1]], wrong),
      (wrong) => set.add(1, wrong),
      (wrong) => list.push(1, wrong),
      (wrong) => cell.set(1, wrong),
      (wrong) => once.waitFor(wrong),
      (wrong) => ranking.deleteRange(wrong),
      (wrong) => queue.add(1, wrong),
      (wrong) => queue.addMany([plus({ value: 1 }, wrong)]),
      (wrong) => queue.schedule("a", "* * * * *", 1, wrong),
      (wrong) => queue.pause(wrong),
      (wrong) => queue.waitFor("a", wrong),
    ];
    await expectRefusals({ throwing, rejecting }, { colour: 1 }, /has no option "colour"/);

    // A refused call leaves nothing behind that would be in the way of the corrected one.
    node.streams.produce(Other);
    node.functions.serve(Double, (n) => 2 * n);
    node.views.fold(OtherSum, { producers: "one" });
    expect([await map.size(), (await queue.counts()).waiting]).toEqual([0, 0]);
  }));

it("an option under the name that it has elsewhere is refused with the right name", () =>
  simulate(async (network) => {
    const node = await network.start(services());
    const nobody = () => false;
    expect(() => node.functions.serve(Double, (n) => n, { admit: nobody } as never)).toThrow(
      'serve() has no option "admit": did you mean "allow"?',
    );
    expect(() => node.streams.produce(Numbers, { admit: nobody } as never)).toThrow(
      'produce() has no option "admit": did you mean "allow"?',
    );
    expect(() => node.streams.consume(Numbers, { from: "first" } as never)).toThrow(
      'consume() has no option "from": did you mean "start"?',
    );
    expect(() => defineFunction("a", { allow: { cal: nobody } as never })).toThrow(
      'allow has no option "cal": did you mean "call"?',
    );
  }));

describe("a definition", () => {
  it("that is given one object is refused with the right call", () => {
    const define = defineMap as unknown as (options: object) => unknown;
    expect(() => define({ name: "counts", value: z.number() })).toThrow(
      'defineMap() takes the name as its first argument: write defineMap("counts", { schema })',
    );
  });

  it("of a collection needs a schema", () => {
    expect(() => defineMap("counts", {} as never)).toThrow('`schema` of "counts" must be a schema');
  });

  it("of a map without `key` has strings as its keys", () =>
    simulate(async (network) => {
      const { map: counts } = await openEverything(network);
      await counts.set("a", 1);
      // @ts-expect-error: the key is not a string
      await expect(counts.set(1, 1)).rejects.toThrow(/key/);
      expect([...(await counts.replica()).keys()]).toEqual(["a"]);
    }));
});

describe("a rule of the wrong shape never means everyone", () => {
  const shapes = ["admin", "", null, 0, true, ["admin"], new Set(["admin"]), {}];

  it("where one function is expected", () =>
    simulate(async (network) => {
      const { node, key, consumer } = await openEverything(network);
      const throwing: Calls = [
        (allow) => node.streams.produce(Other, { allow }),
        (peers) => node.streams.produce(Other, { onlineWhen: { peers } }),
        (peers) => node.streams.consume(Other, { peers }),
        (peers) => consumer.when.subscribed({ peers }),
        (allow) => node.functions.serve(Double, (n) => n, { allow }),
        (peers) => node.functions.when.available(Double, { peers }),
        (peers) => node.discovery.when.discovered({ peers }),
        (peers) => node.views.fold(OtherSum, { producers: "one", peers }),
        (consume) => defineStream("a", { allow: { consume } }),
        (call) => defineFunction("a", { allow: { call } }),
        (call) => defineZone("a", { join: () => true, call }),
      ];
      const rejecting: Calls = [
        (peers) => node.functions.call(Double, 1, { peers }),
        (peers) => node.functions.callAll(Double, 1, { peers }),
        (allow) => node.groups.join(defineMachine("a", machine), { key, allow }),
      ];
      for (const shape of shapes) {
        await expectRefusals({ throwing, rejecting }, shape, /allow|peers|call/);
      }
    }));

  it("where a rule for each role is expected", async () => {
    const throwing: Calls = [
      (allow) => defineStream("a", { allow }),
      (allow) => defineFunction("a", { allow }),
      (allow) => defineMachine("a", { ...machine, allow }),
    ];
    const notAwaited = Promise.resolve({ call: () => false });
    for (const shape of [...shapes, false, () => false, notAwaited]) {
      await expectRefusals({ throwing, rejecting: [] }, shape, /allow/);
    }
  });

  it("where a predicate must answer at once, but returns a promise", () =>
    simulate(async (network) => {
      const [source, reader] = [await network.start(services()), await network.start(services())];
      source.functions.serve(Double, (n) => 2 * n);
      await source.streams.produce(Numbers, { recent: {} }).send(1);

      const peers = (async () => false) as never;
      const view = reader.views.fold(Sum, { producers: "one", peers });
      const consumer = reader.streams.consume(Numbers);
      await network.within(10_000, consumer.when.subscribed());
      await network.sleep(10_000);

      expect(view.unchecked.get()).toBeUndefined();
      expect(consumer.when.subscribed({ peers }).met).toBe(false);
      expect(reader.functions.when.available(Double, { peers }).met).toBe(false);
      expect(reader.discovery.when.discovered({ peers }).met).toBe(false);
    }));
});

it("a collection refuses a rule, which nobody would enforce", () => {
  const allow = { write: () => false };
  expect(() => defineMap("a", plus(values, { allow }))).toThrow('has no option "allow"');
  expect(() => defineQueue("a", plus(values, { allow }))).toThrow('has no option "allow"');
});
