// The process of the test is the data node here, and the other processes are its clients.
import type { LogViewDefinition } from "mosaik";
import { test } from "vitest";
import { ViewCheckpoints } from "../../../store/src/replay/view/checkpoints.ts";
import { collect } from "../../../store/test/jobs/setup.ts";
import { at, patience, startCluster } from "./cluster.ts";
import {
  doomed,
  elections,
  Handled,
  History,
  Jobs,
  Latest,
  ListLed,
  Numbers,
  ReadCopies,
  Sum,
} from "./roles.ts";

const dataNode = { data: "memory", founders: 1 } as const;

// The other tests run while this one waits for the 20 seconds after which a new candidate takes over elections.
test.concurrent("elections are spread to a candidate that joins, and return when it is killed", async (context) => {
  const { expect } = context;
  const { node, start } = await startCluster(context, dataNode);
  const ledBy = (candidate: typeof first) => node.functions.call(ListLed, undefined, at(candidate));
  const all = elections.toSorted();
  const first = await start("candidate");
  await expect.poll(async () => (await ledBy(first)).sort(), patience).toEqual(all);

  const second = await start("candidate");
  const shares = async () => {
    const both = await Promise.all([ledBy(first), ledBy(second)]);
    return { isShared: both.every((share) => share.length > 0), led: both.flat().sort() };
  };
  await expect.poll(shares, patience).toEqual({ isShared: true, led: all });

  await second.end("SIGKILL");
  await expect.poll(async () => (await ledBy(first)).sort(), patience).toEqual(all);
});

test.concurrent("when one of two recorders is killed, each item is recorded once and each event is handled once", async (context) => {
  const { expect } = context;
  const { node, start } = await startCluster(context, dataNode);
  const [history, handled] = [await node.open(History), await node.open(Handled)];
  // Without `recent`, a recorder that joins could overtake the other one, whose pending items the log would then refuse.
  const producer = node.streams.produce(Numbers, { recent: { items: 10_000 } });
  const numbers: number[] = [];
  const send = () => producer.send(numbers.push(numbers.length) - 1);
  const sendUntil = async (condition: () => boolean | Promise<boolean>) => {
    await expect.poll(() => send().then(condition), { ...patience, interval: 10 }).toBe(true);
  };

  const victim = await start("recorder", { tags: [doomed] });
  await sendUntil(() => victim.notes.includes("hanging"));
  await start("recorder");
  await sendUntil(() => producer.consumers.length === 2);
  // Both recorders are busy with these when one of them dies.
  await Promise.all(Array.from({ length: 100 }, send));
  await victim.end("SIGKILL");
  await Promise.all(Array.from({ length: 100 }, send));

  const recorded = async () =>
    (await collect(history.read({ start: "first", follow: false }))).map(({ value }) => value);
  await expect.poll(recorded, patience).toEqual(numbers);
  await expect.poll(() => handled.getMany(numbers), patience).toEqual(numbers.map(() => 1));
});

test.concurrent("a new process finishes the workflow of a killed worker, and does not repeat its finished step", async (context) => {
  const { expect } = context;
  const { node, start } = await startCluster(context, dataNode);
  const jobs = await node.open(Jobs);
  await jobs.add(0, { id: "one" });
  const victim = await start("workflowWorker", { tags: [doomed] });
  await expect.poll(() => victim.notes, patience).toContain("hanging");
  await expect.poll(async () => (await jobs.steps("one"))[0]?.result, patience).toBe(victim.peer);
  await victim.end("SIGKILL");

  const successor = await start("workflowWorker");
  await expect.poll(() => jobs.get("one"), patience).toMatchObject({ state: "completed" });
  await expect.poll(() => successor.notes, patience).not.toEqual([]);
  expect(successor.notes[0]).toBe(`second, after the first step of ${victim.peer}`);
});

test.concurrent("a late process has the same replica and view as an early one, from whose checkpoint it starts", async (context) => {
  const { expect, signal } = context;
  const { node, start } = await startCluster(context, dataNode);
  const [history, latest] = [await node.open(History), await node.open(Latest)];
  const write = async (from: number, to: number) => {
    for (let number = from; number <= to; number++)
      await Promise.all([history.append(number), latest.set(`key-${number % 2}`, number)]);
  };
  await write(1, 10);
  const early = await start("follower");
  const view = Sum as LogViewDefinition<unknown, number>; // only its checkpoint is read here
  const checkpoints = new ViewCheckpoints(node.data.client, { ...view, version: 1 }, signal);
  await expect.poll(async () => (await checkpoints.readHead()).head, patience).toBeDefined();
  await write(11, 20);
  const late = await start("follower");
  await write(21, 30);

  const copiesOf = (follower: typeof late) =>
    node.functions.call(ReadCopies, undefined, at(follower));
  const expected = { latest: { "key-0": 30, "key-1": 29 }, sum: 465 };
  for (const follower of [early, late])
    await expect.poll(() => copiesOf(follower), patience).toMatchObject(expected);
  expect((await copiesOf(late)).folded).toBeLessThan(30);
});
