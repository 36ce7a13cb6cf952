import { createNode, defineSignal, type JobWorker, type Node, PermanentError } from "mosaik";
import { afterAll, beforeAll, expect, test } from "vitest";
import { z } from "zod";
import { authorities } from "./authority.ts";
import { asAuthority, invoke } from "./invoke.ts";
import { defineQueue, servingSpace } from "./other-space.ts";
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

/** Stacks have paths. */
const withoutStacks = (out: string): string =>
  out.replaceAll(/^ {4}.*(:\d+:\d+\)?|\((index \d+|<anonymous>)\))\n/gm, "");

/** Compares the transcripts of a command with its golden file. */
const golden = (name: string, ...runs: readonly (readonly string[])[]): Promise<void> => {
  const acting = ["ls", "jobs", "show"].includes(name) ? [] : [...asAuthority, "--yes"];
  const all = runs.map((args) => ({ args: ["queues", name, ...args, ...acting] }));
  return goldenAt(site(), `queue-${name}`, ...all);
};

beforeAll(async () => {
  node = await createNode({
    network: "mails",
    data: "memory",
    ...servingSpace,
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

test("a workflow is shown with its timeline, and gets a signal", async () => {
  const Orders = defineQueue("orders", { schema: z.string(), result: z.string() });
  const Approval = defineSignal("approval", { schema: z.boolean() });
  const Cancel = defineSignal("cancel", { schema: z.null() });
  const orders = await node.open(Orders);
  const fulfilling = orders.work(
    async (item, run) => {
      run.log("charging for", { item });
      await run.step("charge", () => new Map([["cents", 499]]));
      const mail = () => Promise.reject("no such mailbox"); // without a stack, which has paths
      await run.step("mail", mail, { retry: { attempts: 1 } }).catch(() => {});
      const signals = { approval: Approval, cancel: Cancel };
      const { value } = await run.race("manager", signals, { timeoutMs: 300_000 });
      return value ? `shipped the ${item}` : "refused";
    },
    { steps: ["charge", "mail", "manager"] },
  );
  const job = await orders.add("lamp", { id: "7", key: "ann" });
  await expect
    .poll(() => orders.get("7"), { timeout: 30_000 })
    .toMatchObject({ state: "sleeping" });
  await orders.signal("7", "aproval", true);
  await golden("show", ["orders", "7"], ["orders", "8"]);
  const sleeping = ["queues", "jobs", "orders", "--state", "sleeping"];
  await goldenAt(site(), "queue-jobs-sleeping", sleeping);
  await golden(
    "signal",
    ["orders", "7", "approval", "yes"],
    ["orders", "8", "approval", "true"],
    ["orders", "7", "approve", "true", "--id", "click-1"],
    ["orders", "7", "approve", "true", "--id", "click-1"],
    ["orders", "7", "approval", "true", "--json"],
  );
  expect(await orders.waitFor(job)).toBe("shipped the lamp");
  expect((await orders.steps("7")).filter(({ name }) => name === "approve")).toHaveLength(1);
  await fulfilling.close();
});

test("a workflow is restarted, and one whose steps were undone is not retried", async () => {
  const trips = await node.open(defineQueue("trips", { schema: z.string() }));
  const booking = trips.work(
    async (city, run) => {
      await run.step("flight", () => {}, city === "rome" ? { compensate: () => {} } : {});
      await run.step("hotel", () => {});
      await run.step("car", () => Promise.reject(new PermanentError("no cars left")));
    },
    { steps: ["flight", "hotel", "car"] },
  );
  for (const city of ["rome", "oslo", "bern"])
    await trips.waitFor(await trips.add(city, { id: city })).catch(String);
  await booking.close();
  const run = (...args: string[]) => ({ args: ["queues", ...args, ...asAuthority, "--yes"] });
  await goldenAt(
    site(),
    "queue-restart",
    run("restart", "trips", "oslo", "--from-step", "hostel"),
    run("restart", "trips", "oslo", "--from-step", "hotel"),
    { args: ["queues", "show", "trips", "oslo", "--earlier"], show: withoutStacks },
    run("retry", "trips", "rome"),
    run("retry", "trips"),
    run("restart", "trips", "rome", "--from-step", "car"),
    run("restart", "trips", "rome", "--from-step", "undo:flight"),
    { args: ["queues", "restart", "trips", "rome", ...asAuthority] },
    run("restart", "trips", "rome"),
  );
  await node.data.drop("trips");
});

test("a queue is dropped like a collection", async () => {
  await worker.close(); // it would create the queue again
  const drop = ["collections", "drop", "mails", ...asAuthority];
  const runs = [drop, [...drop, "--yes"], ["collections", "ls"]];
  await goldenAt(site(), "collections-drop", ...runs.map((args) => ({ args })));
});

test("declined jobs are listed with their reasons", async () => {
  const Sizes = defineQueue("sizes", { schema: z.number() });
  await using _ = (await node.open(Sizes)).work(() => {});
  const sizes = await node.open(defineQueue("sizes", { schema: z.string() }));
  await sizes.add("large", { id: "7" });
  await expect.poll(() => sizes.counts(), { timeout: 30_000 }).toMatchObject({ declined: 1 });
  await goldenAt(site(), "queue-jobs-declined", ["queues", "jobs", "sizes", "--state", "declined"]);
});

test("a failed job is shown with the cause of its error, however narrow the terminal is", async () => {
  const hooks = await node.open(
    defineQueue("hooks", { schema: z.string(), retry: { attempts: 2, backoffMs: 0 } }),
  );
  await using _ = hooks.work((url, run) => {
    run.log("calling", url);
    const cause = `connect ${run.attempt === 1 ? "ETIMEDOUT" : "ECONNREFUSED"} 192.0.2.1:25`;
    throw Object.assign(new TypeError("fetch failed", { cause }), { stack: "" });
  });
  await hooks.waitFor(await hooks.add("https://example.com/", { id: "hook" })).catch(String);
  const args = ["queues", "show", "hooks", "hook"];
  const narrow = { args, columns: 30, show: (out: string) => out.slice(out.indexOf("LAST")) };
  await goldenAt(site(), "queue-show-failed", args, narrow);
});

test("a large value is cut, unless the job is printed as JSON", async () => {
  const files = await node.open(defineQueue("files", { schema: z.string() }));
  await files.add("x".repeat(100_000), { id: "big" });
  const args = ["queues", "show", "files", "big"];
  const show = (out: string) => `${/x{10,}/.exec(out)?.[0].length} characters of the value\n`;
  const runs = [args, [...args, "--json"]].map((args) => ({ args, show, columns: 1_000_000 }));
  await goldenAt(site(), "queue-show-large", ...runs);
});

test("the jobs of one key are listed, retried, cancelled and removed", async () => {
  const hooks = await node.open(
    defineQueue("callbacks", { schema: z.string(), retry: { attempts: 1 } }),
  );
  const failing = hooks.work(() => Promise.reject("answered 500"));
  for (const key of ["ann", "bob"])
    await hooks.waitFor(await hooks.add("paid", { id: `paid:${key}`, key })).catch(String);
  await failing.close();
  await hooks.add("sent", { id: "sent:ann", key: "ann" });
  const ofAnn = ["callbacks", "--key", "ann"];
  const acting = [...asAuthority, "--yes"];
  await goldenAt(
    site(),
    "queue-by-key",
    ["queues", "jobs", ...ofAnn],
    ["queues", "jobs", ...ofAnn, "--state", "failed"],
    ["queues", "remove", "callbacks", ...acting],
    ["queues", "remove", ...ofAnn, "paid:bob", ...acting],
    ...["retry", "cancel", "remove"].map((change) => ["queues", change, ...ofAnn, ...acting]),
  );
  expect((await hooks.page({ idPrefix: "" })).jobs).toMatchObject([
    { key: "bob", state: "failed" },
  ]);
});

test("jobs that are not named by their ids are changed only after a confirmation", async () => {
  const bills = await node.open(
    defineQueue("bills", { schema: z.number(), retry: { attempts: 1 } }),
  );
  const failing = bills.work(() => Promise.reject("no card"));
  for (const id of ["a", "b"])
    await bills.waitFor(await bills.add(1, { id, key: "ann" })).catch(String);
  await failing.close();
  const args = (line: string) => ["queues", ...line.split(" "), ...asAuthority, ...site().join];
  const env = { MOSAIK_KEY: "ann" };
  expect(await invoke(args("retry bills a"), { env })).toMatchObject({ exitCode: 0 });
  for (const line of ["retry bills", "retry bills --key ann", "cancel bills --key ann"])
    expect((await invoke(args(line))).err).toContain("a confirmation is needed");
  expect(await bills.counts()).toMatchObject({ failed: 1, waiting: 1 });
  const asked = await invoke(args("retry bills"), {
    columns: 80,
    isInteractive: true,
    input: "y\n",
  });
  expect(asked.err).toContain("retry all failed jobs in 'bills'?");
  expect(await bills.counts()).toMatchObject({ failed: 0, waiting: 2 });
});
