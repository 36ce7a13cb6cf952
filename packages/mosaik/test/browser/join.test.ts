import { createNode, lanTimings, type Node, parseGroupKey, pattern } from "mosaik";
import { fileStorage, memoryStorage } from "mosaik/advanced";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { commands } from "vitest/browser";
import {
  Double,
  DoubleAtCaller,
  Notes,
  resign,
  Seen,
  Sum,
  Talk,
  Ticks,
  Words,
} from "./definitions.ts";

interface Cluster {
  readonly invite: string;
  readonly key: string;
  readonly peers: readonly string[];
}

function observe(page: Node, key: string) {
  return page.groups.join(Sum, {
    key: parseGroupKey(key),
    storage: memoryStorage(),
    founders: 3,
    timings: lanTimings,
    participation: "observer",
  });
}

/** The peer that leads, as a member sees it. */
function leaderOf({ status }: Awaited<ReturnType<typeof observe>>): string | undefined {
  const { leader, members } = status.value;
  return members.find(({ id }) => id === leader)?.peer;
}

describe("a page in a network of processes", () => {
  let pid = 0;
  let cluster: Cluster;
  let page: Node;
  let group: Awaited<ReturnType<typeof observe>>;

  beforeAll(async () => {
    const started = await commands.startNode("packages/mosaik/test/browser/cluster.ts");
    pid = started.pid;
    cluster = JSON.parse(started.line);
    page = await createNode({ network: "browser", seeds: [cluster.invite], tags: ["page"] });
  });
  afterAll(async () => {
    await page.close();
    await commands.stopNode(pid, "SIGKILL");
  });

  it("finds all of them by the invite to one", async () => {
    await page.discovery.when.discovered({ atLeast: 3 });
    const found = page.discovery.catalog.value.peers;
    expect([...found.keys()]).toEqual(expect.arrayContaining([...cluster.peers]));
  });

  it("reads a stream, every item in its order", async () => {
    const numbers: number[] = [];
    for await (const { n } of page.streams.consume(Ticks)) {
      numbers.push(n);
      if (numbers.length === 20) break;
    }
    expect(numbers).toEqual(numbers.map((_, at) => (numbers[0] ?? 0) + at));
  });

  it("calls functions of a process, and serves one to it", async () => {
    expect(await page.functions.call(Double, 4)).toBe(8);
    await using _ = page.functions.serve(Double, (number) => number * 200);
    expect(await page.functions.call(DoubleAtCaller, 4)).toBe(800);
  });

  it("publishes to a process and subscribes to it, from the first message on", async () => {
    const answers = await page.topics.subscribe(Talk, pattern`answer.*`);
    await page.topics.publish(Talk, "question.1", "one");
    await page.topics.publish(Talk, "question.2", "two");
    const heard: string[] = [];
    for await (const { subject, value } of answers) {
      if (heard.push(`${subject} ${value}`) === 2) break;
    }
    expect(heard).toEqual(["answer.1 ONE", "answer.2 TWO"]);
  });

  it("observes a group, and has commands of its own carried out", async () => {
    group = await observe(page, cluster.key);
    await group.when.online();
    const before = await group.query("total", undefined, { consistency: "strong" });
    expect(before.value).toBeGreaterThanOrEqual(1);
    expect(await group.execute("add", 10)).toBe(before.value + 10);
    const { members } = group.status.value;
    expect(members.some(({ peer }) => peer === page.peer)).toBe(false);
  });

  it("is read by processes that it has a connection to", async () => {
    const before = (await group.query("total", undefined, { consistency: "strong" })).value;
    await using words = page.streams.produce(Words);
    await words.when.subscribed();
    await words.send({ text: "seven c" });
    const total = async () =>
      (await group.query("total", undefined, { consistency: "weak" })).value;
    await expect.poll(total, { timeout: 60_000 }).toBe(before + 7);
  });

  it("is a client of the data nodes: it reads, writes, watches, locks and commits", async () => {
    expect(page.dataNode).toBeUndefined();
    const notes = await page.open(Notes);
    const lock = await page.lock("notes");
    await notes.set("question", "hello");
    await page.transaction((tx) => tx.open(Notes).set("addendum", "again"), { lock });
    expect(await notes.get("answer")).toBeUndefined(); // the process waits for the lock
    const changes = notes.watch({ prefix: "answer" });
    await lock.release();
    for await (const _ of changes) break;
    expect(await notes.get("answer")).toBe("hello again");
  });

  it("can keep data in memory on its own, but has no folder", async () => {
    await using alone = await createNode({ network: "alone", data: "memory" });
    const notes = await alone.open(Notes);
    await notes.set("page", "hello");
    expect(await notes.get("page")).toBe("hello");
    await expect(createNode({ network: "alone", dir: "data" })).rejects.toThrow("dir needs files");
  });

  it("is told to use a server when it asks for durable storage", () => {
    expect(() => fileStorage("data")).toThrow(
      /needs files, which a browser does not have.* server/,
    );
  });

  it("sees that another leads the group it observes", async () => {
    await using seen = page.streams.consume(Seen);
    await seen.when.subscribed();
    const noticed = new Set<string | undefined>();
    using _ = group.status.subscribe(() => noticed.add(leaderOf(group)));
    const before = leaderOf(group);
    await using words = page.streams.produce(Words);
    await words.when.subscribed();
    await words.send({ text: resign });
    for await (const { what } of seen) {
      const [, next] = /^leader (\w+)$/.exec(what) ?? [];
      if (next === undefined || next === before) continue;
      await expect.poll(() => noticed, { timeout: 60_000 }).toContain(next);
      break;
    }
  });

  it("is a member that votes, when asked to be", async () => {
    await using other = await createNode({ network: "browser", seeds: [cluster.invite] });
    const member = await other.groups.join(Sum, {
      key: parseGroupKey(cluster.key),
      storage: memoryStorage(),
      participation: "normal",
      founders: 3,
      timings: lanTimings,
    });
    await member.when.online();
    const isVoter = () =>
      member.status.value.members.some(({ peer, voting }) => peer === other.peer && voting);
    await expect.poll(isVoter, { timeout: 60_000 }).toBe(true);
    expect(await member.execute("add", 1)).toBeGreaterThan(1);
  });
});
