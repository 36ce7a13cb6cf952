import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { encodeHex } from "@mosaik/primitives/internal";
import { ed25519 } from "@mosaik/primitives/system";
import type { Locator, Page } from "playwright";
import { beforeAll, expect, it, onTestFinished } from "vitest";
import { home, type Server, startProgram, startServer, useRig } from "./rig.ts";
import { act, flawsOf, untilState } from "./shop-rig.ts";

// The tests share the network of `outage.ts`, and run in order. The last one kills its only data node.
const rig = useRig();
let db: ReturnType<typeof startProgram>;
let web: ReturnType<typeof startProgram>;
let server: Server;
let joining: string[];

beforeAll(async () => {
  const key = crypto.getRandomValues(new Uint8Array(32));
  writeFileSync(join(home, "outage.key"), encodeHex(key));
  const start = (name: string, ...seeds: string[]) =>
    startProgram(join(import.meta.dirname, "outage.ts"), [
      name,
      ed25519.identity(key).peer,
      ...seeds,
    ]);
  db = start("db-1");
  web = start("web-1", String(await once(db.lines, "line")));
  const [seed] = await once(web.lines, "line");
  joining = ["-n", "outage", "-s", String(seed), "--authority-key", "outage.key"];
  server = await startServer(joining);
  return () => {
    for (const { child } of [server, web, db]) child.kill("SIGKILL");
  };
});

async function tell(command: string): Promise<void> {
  web.child.stdin.write(`${command}\n`);
  await once(web.lines, "line");
}

async function open(query: string): Promise<Page> {
  const { page, faults } = await rig.open(server.url + query);
  onTestFinished(async () => {
    await page.context().close();
    expect(faults).toEqual([]);
  });
  return page;
}

const row = (page: Page, name: RegExp): Locator => page.getByRole("row", { name });
const visit = (page: Page, screen: string): Promise<void> =>
  page.getByRole("navigation", { name: "Screens" }).getByRole("link", { name: screen }).click();

it("marks the schedules that nobody runs, whose job has not started, or that fail", async () => {
  const page = await open("?s=schedules");
  await row(page, /^abandoned on one node .* –$/).waitFor();
  await tell("abandon");
  await row(page, /^abandoned on no node .* no node runs it$/).waitFor();
  await row(page, /^throwing .* its last \d+ runs failed$/).waitFor();
  await row(page, /^unserved .* not started .* its queue has no worker$/).waitFor();
  await row(page, /^retried .* its job failed, and waits for a retry$/).waitFor();
  await row(page, /^healthy on one node .* –$/).waitFor();
  expect(await flawsOf(page, "outage-schedules")).toEqual([]);
  await page.getByRole("link", { name: "as a job of reports" }).click();
  await row(page, /^unserved every .* not started .* its queue has no worker$/).waitFor();

  const bin = join(import.meta.dirname, "../../../../packages/cli/src/bin.ts");
  const command = startProgram(bin, ["data", "schedules", ...joining, "--json", "--timeout", "2m"]);
  const { schedules } = JSON.parse(String(await once(command.lines, "line")));
  command.child.kill("SIGKILL");
  expect(schedules).toMatchObject([
    { name: "abandoned", trouble: { kind: "no-node" } },
    { name: "healthy" },
    { name: "throwing", trouble: { kind: "failing" } },
    { name: "retried", trouble: { kind: "failing" } },
    { name: "unserved", trouble: { kind: "no-worker" }, isLastUnstarted: true },
  ]);
  expect(schedules[1]).not.toHaveProperty("trouble");
});

it("a restarted workflow and a mended schedule no longer show their old failures", async () => {
  const page = await open("?s=queues&sel=orders&job=order-1");
  await page.getByRole("region", { name: "Why it failed" }).waitFor();
  await tell("mend");
  await untilState(page, "sleeping");
  expect(await page.getByRole("heading", { name: /^Why/ }).count()).toBe(0);
  await visit(page, "Schedules");
  await row(page, /^throwing on one node .* –$/).waitFor();
});

it("marks a paused consumer group wherever it is listed", async () => {
  const page = await open("?s=queues&sel=clicks%23billing");
  await act(page, "Pause queue");
  await page.getByRole("button", { name: "Resume queue" }).waitFor();
  await visit(page, "Overview");
  await row(page, /^billing of clicks paused/).waitFor();
  await visit(page, "Event logs");
  await row(page, /^billing paused clicks/).waitFor();
  await page.getByRole("link", { name: "billing" }).click();
  await page.getByText("It is paused, so its workers handle no event.").waitFor();
  expect(await flawsOf(page, "outage-paused")).toEqual([]);
});

it("shows a dead data node, its stream and its function as missing, also on a new page", async () => {
  const before = await open("?s=functions");
  await row(before, /^price/).waitFor();
  await visit(before, "Storage");
  await row(before, /^db-1 leader ready/).waitFor();
  db.child.kill("SIGKILL");
  await row(before, /^db-1 missing/).waitFor();
  const after = await open("");
  for (const page of [before, after]) {
    for (const screen of ["Queues", "Event logs", "Collections", "Locks", "Schedules", "Storage"]) {
      await visit(page, screen);
      await page.getByRole("heading", { level: 1, name: screen }).waitFor();
      await page.getByText("The data node db-1 is missing.").waitFor();
      expect(await page.locator("main").textContent()).not.toMatch(/No data nodes|mosaik node/);
    }
  }
  await row(after, /^db-1 missing/).waitFor();
  expect(await flawsOf(after, "outage-storage")).toEqual([]);
  for (const [screen, name] of [
    ["Streams", "quotes"],
    ["Functions", "price"],
  ] as const) {
    await visit(before, screen);
    await row(before, new RegExp(`^${name} db-1 down`)).waitFor();
    await visit(after, screen);
    await after.getByRole("heading", { level: 1, name: screen }).waitFor();
    await row(after, /db-1 down/).waitFor();
    expect(await after.locator("main").textContent()).not.toMatch(/No streams|No functions/);
  }
  expect(await flawsOf(after, "outage-functions")).toEqual([]);
});
