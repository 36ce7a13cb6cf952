import { createNode, defineQueue, type JobWorker, type Node } from "mosaik";
import { afterAll, beforeAll, expect, test } from "vitest";
import { z } from "zod";
import { authorities } from "./authority.ts";
import { asAuthority } from "./invoke.ts";
import { golden as goldenAt, type Site } from "./transcript.ts";

const Mails = defineQueue("mails", {
  schema: z.string(),
  retry: { attempts: 1 },
});

let node: Node;
let worker: JobWorker;
let isBroken = true;

const site = (): Site => ({
  nodes: [{ name: "post", peer: node.peer }],
  join: ["--network", "mails", "--seed", node.addresses[0] ?? ""],
});

/** Compares the transcripts of a command with its golden file. */
const golden = (name: string, ...runs: readonly (readonly string[])[]): Promise<void> => {
  const acting = name === "ls" || name === "jobs" ? [] : [...asAuthority, "--yes"];
  const all = runs.map((args) => ({ args: ["queue", name, ...args, ...acting] }));
  return goldenAt(site(), `queue-${name}`, ...all);
};

beforeAll(async () => {
  node = await createNode({
    network: "mails",
    data: "memory",
    listen: ["127.0.0.1:0"],
    authorities,
  });
  const mails = await node.open(Mails);
  worker = mails.work((to) => {
    if (isBroken && to !== "ann") throw `no such mailbox: ${to}`; // without a stack, which has paths
    return "sent";
  });
  const jobs = await Promise.all(["ann", "bob", "eve"].map((to) => mails.add(to, { id: to })));
  await Promise.allSettled(jobs.map((job) => mails.waitFor(job)));
});
afterAll(() => node.close());

test("queues and their failed jobs are listed, and jobs are sent back", async () => {
  await golden("ls", [], ["--timeout", "1ms"]);
  await golden("jobs", ["mails"], ["mails", "--state", "lost"], ["letters"]);
  isBroken = false;
  await golden("retry", ["mails", "bob"], ["mails"], ["mails", "ann"]);
  await golden("remove", ["mails", "ann"], ["mails", "ann"]);
  const later = [
    "mails",
    '"zoe"',
    "--id",
    "zoe",
    "--delay",
    "5m",
    "--priority",
    "-1",
    "--key",
    "acme",
  ];
  await golden("add", later, later, ["mails", "zoe"], ["letters", '"zoe"']);
  expect(await (await node.open(Mails)).get("zoe")).toMatchObject({ key: "acme", priority: -1 });
  await golden("cancel", ["mails", "zoe"], ["mails", "zoe"]);
  await (await node.open(Mails)).add("max", { id: "max", delayMs: 300_000 });
  await golden("promote", ["mails", "max"], ["mails", "zoe"]);
  await golden("pause", ["mails"], ["letters"]);
  await golden("drain", ["mails"], ["letters"]);
  await golden("resume", ["mails"], ["letters"]);
});

test("a queue is dropped like a collection", async () => {
  await worker.close(); // it would create the queue again
  const drop = ["collections", "drop", "mails", ...asAuthority];
  const runs = [drop, [...drop, "--yes"], ["collections", "ls"]];
  await goldenAt(site(), "collections-drop", ...runs.map((args) => ({ args })));
});
