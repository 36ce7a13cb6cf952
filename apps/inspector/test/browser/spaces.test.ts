import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { encodeHex } from "@mosaik/primitives/internal";
import { ed25519 } from "@mosaik/primitives/system";
import type { Page } from "playwright";
import { beforeAll, expect, it, onTestFinished } from "vitest";
import { home, type Server, startProgram, startServer, useRig } from "./rig.ts";
import { act, flawsOf } from "./shop-rig.ts";

// The tests share the network of `spaces.ts`, and run in order.
const rig = useRig();
let network: ReturnType<typeof startProgram>;
let server: Server;

beforeAll(async () => {
  const key = crypto.getRandomValues(new Uint8Array(32));
  writeFileSync(join(home, "spaces.key"), encodeHex(key));
  network = startProgram(join(import.meta.dirname, "spaces.ts"), [ed25519.identity(key).peer]);
  const [seed] = await once(network.lines, "line");
  server = await startServer(["-n", "spaces", "-s", String(seed), "--authority-key", "spaces.key"]);
  return () => {
    server.child.kill("SIGKILL");
    network.child.kill("SIGKILL");
  };
});

async function tell(command: string): Promise<void> {
  network.child.stdin.write(`${command}\n`);
  await once(network.lines, "line");
}

async function open(query: string): Promise<Page> {
  const { page, faults } = await rig.open(server.url + query);
  onTestFinished(async () => {
    await page.context().close();
    expect(faults).toEqual([]);
  });
  return page;
}

const row = (page: Page, name: string, space: string) =>
  page.getByRole("row", { name: new RegExp(`^${name}\\b.*\\b${space}\\b`) });

it("a network with one space never shows the word", async () => {
  for (const [screen, text] of [
    ["queues", "emails"],
    ["data", "prices"],
    ["locks", "deploy"],
    ["storage", "emails"],
  ] as const) {
    const page = await open(`?s=${screen}`);
    await page.getByRole("link", { name: text }).waitFor();
    expect(await page.locator("main").textContent()).not.toMatch(/space/i);
    await page.close();
  }
});

it("lists show what all spaces hold, and a lease is ended in the right space", async () => {
  await tell("add a space");
  for (const [screen, name] of [
    ["queues", "reports"],
    ["data", "visits"],
    ["logs", "clicks"],
    ["schedules", "nightly"],
    ["storage", "clicks"],
  ] as const) {
    const page = await open(`?s=${screen}`);
    await row(page, name, "events").waitFor();
    expect(await flawsOf(page, `spaces-${screen}`)).toEqual([]);
    await page.close(); // or it would keep asking and drawing beside the next pages
  }
  const queue = await open("?s=queues&sel=reports");
  await queue.getByText("space events").waitFor();
  expect(await flawsOf(queue, "spaces-queue")).toEqual([]);
  await queue.close();

  const page = await open("?s=locks&sel=deploy");
  await act(page, "End the lease on this lock in events");
  await row(page, "deploy", "events").waitFor({ state: "detached" });
  await row(page, "deploy", "default").waitFor();
});

it("a move is shown while it is under way", async () => {
  const page = await open("?s=queues");
  await tell("begin a move");
  await page
    .getByTestId("move")
    .filter({ hasText: "emails from the space default to events" })
    .waitFor();
  expect(await flawsOf(page, "spaces-move")).toEqual([]);
  await tell("end the move");
  await row(page, "emails", "events").waitFor();
  await page.getByTestId("move").waitFor({ state: "detached" });
});

it("the storage screen shows what each data node holds, also if it is empty or drained", async () => {
  await tell("add a space");
  await tell("add an empty data node");
  const page = await open("?s=storage");
  const machines = page.getByRole("region", { name: "What each data node holds" });
  await machines.getByRole("row", { name: /^db-1 default \(leader\)/ }).waitFor();
  await machines.getByRole("row", { name: /^events-4 nothing .* ok$/ }).waitFor();
  await tell("drain one");
  await machines.getByRole("row", { name: /^events-1 nothing .* drained$/ }).waitFor();
  await machines.getByRole("row", { name: /^events-4 events/ }).waitFor();
  expect(await flawsOf(page, "spaces-machines")).toEqual([]);
});

it("a space without a majority is named, and the other stays usable", async () => {
  await tell("add a space");
  await tell("stop two");
  const page = await open("?s=data");
  await page.getByText("The space events does not answer").waitFor();
  expect(await flawsOf(page, "spaces-down")).toEqual([]);
  await page.getByRole("link", { name: "prices" }).click();
  await page.getByRole("link", { name: "nail" }).waitFor();
  const storage = await open("?s=storage");
  await storage
    .getByRole("region", { name: "Space events" })
    .getByText("No data node serves")
    .waitFor();
  await row(storage, "prices", "default").waitFor();
  expect(await flawsOf(storage, "spaces-down-storage")).toEqual([]);
});
