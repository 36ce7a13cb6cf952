import type { ChildProcess } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { ed25519 } from "@mosaik/primitives/system";
import {
  createGroupKey,
  createNode,
  defineEventLog,
  defineMap,
  formatGroupKey,
  type GroupKey,
  type Node,
} from "mosaik";
import type { Page } from "playwright";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { z } from "zod";
import { home, type Server, startProgram, startServer, useRig } from "./rig.ts";
import { act, flawsOf } from "./shop-rig.ts";

const rig = useRig();
const secret = randomBytes(32).toString("hex");
const common = { secret, listen: ["127.0.0.1:0"], mdns: false };
const members = new Map<string, ChildProcess>();
let data: Node;
let operator: Server;

async function startMember(name: string, network: object, key: GroupKey, founders: number) {
  const options = { ...common, ...network, tags: ["member", `name=${name}`] };
  const argument = JSON.stringify({ options, key: formatGroupKey(key), founders });
  const { child, lines } = startProgram(join(import.meta.dirname, "seats.ts"), [argument]);
  members.set(name, child);
  await once(lines, "line");
}

function inspect(node: Node, ...args: string[]): Promise<Server> {
  const joining = ["--network", node.network, "--seed", node.addresses[0] ?? ""];
  return startServer([...joining, "--secret-env", "SECRET", ...args], { SECRET: secret });
}

beforeAll(async () => {
  const authorityKey = randomBytes(32);
  writeFileSync(join(home, "actions.key"), authorityKey.toString("hex"));
  const network = { network: "actions", authorities: [ed25519.identity(authorityKey).peer] };
  data = await createNode({ ...common, ...network, data: "memory", founders: 1 });
  const [joining, key] = [{ ...network, seeds: data.addresses }, createGroupKey()];
  [operator] = await Promise.all([
    inspect(data, "--authority-key", "actions.key"),
    ...[1, 2, 3].map((number) => startMember(`member-${number}`, joining, key, 3)),
  ]);
});

afterAll(async () => {
  for (const child of [operator.child, ...members.values()]) child.kill("SIGKILL");
  await data.close();
});

async function open(query: string, server = operator): Promise<Page> {
  const { page, faults } = await rig.open(server.url + query);
  page.setDefaultTimeout(30_000);
  onTestFinished(async () => {
    await page.context().close();
    expect(faults).toEqual([]);
  });
  return page;
}

const button = (page: Page, name: string) => page.getByRole("button", { name, exact: true });
const target = (page: Page) => page.getByRole("combobox", { name: /^To/ });

it("announces the missed events that a move discards, and refuses an offset beyond the end", async () => {
  const retain = { bytes: 100_000 };
  const log = await data.open(defineEventLog("sales", { schema: z.string(), retain }));
  const group = log.consumerGroup("billing");
  const worker = log.work("billing", () => {});
  await expect.poll(() => group.status()).toBeDefined();
  await worker.close();
  for (let sale = 0; sale < 100; sale++) await log.append("x".repeat(4_000));
  await expect.poll(async () => (await log.status()).bytes).toBeLessThan(retain.bytes + 4_000);
  const { missed = 0 } = (await group.status()) ?? {};
  expect(missed).toBeGreaterThan(1);

  const page = await open("?s=logs&sel=sales&group=billing");
  await target(page).selectOption("offset");
  await page.getByRole("textbox", { name: "Offset" }).fill("12,000");
  await page.getByText("The log has no such offset. Type one up to 100").waitFor();
  expect(await button(page, "Move the group").isDisabled()).toBe(true);
  await target(page).selectOption("first");
  await page.getByText(`Discards ${missed} events that the retention removed`).waitFor();
  expect(await flawsOf(page, "move-group")).toEqual([]);
  expect(await act(page, "Move the group")).toContain("will never be reported");
  await page.getByText(`Moved, and discarded ${missed} events.`).waitFor();
});

it("does not show a result on the next entry", async () => {
  const stock = await data.open(defineMap("stock", { schema: z.number() }));
  await Promise.all([stock.set("tea", 1), stock.set("rice", 2)]);
  const page = await open(`?s=data&sel=stock&key=${encodeURIComponent('"tea"')}`);
  await act(page, "Delete the entry");
  await page.getByText("Deleted.").waitFor();
  await page.getByRole("link", { name: "rice" }).click();
  await page.getByText(/Discards the entry .*rice/).waitFor();
  expect(await page.getByText("Deleted.").count()).toBe(0);
});

it("shows a filter and clears it, and has the search and the theme on a phone", async () => {
  const page = await open("?s=topology&role=member");
  await page.getByText("Filter: the role “member”").waitFor();
  expect(await flawsOf(page, "filter")).toEqual([]);
  await page.setViewportSize({ width: 390, height: 800 });
  await page.getByLabel("Theme").selectOption("dark");
  expect((await page.getByRole("searchbox").boundingBox())?.width).toBeGreaterThan(300);
  await button(page, "Clear the filter").click();
  expect(page.url()).not.toContain("role");
});

it("reports each transfer as it happened, and keeps a group on its screens while its members die", async () => {
  const page = await open("?s=groups");
  await page.getByRole("link", { name: "seats" }).click();
  const leader = page.getByTestId("leader").filter({ hasText: "member" });
  const choices = () => target(page).getByRole("option").allTextContents();
  await expect.poll(choices, { timeout: 30_000 }).toHaveLength(3);
  const [, chosen = ""] = await choices();
  await target(page).selectOption({ label: chosen });
  await act(page, "Transfer leadership");
  await page.getByText(`${chosen} took over`).waitFor();
  expect(await leader.textContent()).toBe(chosen);
  expect(await act(page, "Transfer leadership")).toContain("over to another voter");
  const second = page.getByText("took over").filter({ hasNotText: chosen });
  expect(await second.textContent()).toContain(await leader.textContent());

  const last = (await leader.textContent()) ?? "";
  members.get(chosen)?.kill("SIGKILL");
  await expect.poll(choices, { timeout: 30_000 }).not.toContain(chosen);
  members.get(last)?.kill("SIGKILL");
  await page.getByText("Writes have stopped. 1 of 3 voters are present.").waitFor();
  // The newest term is drawn first: its leader's bar, and then the outage.
  await page.locator(".terms > .outage:nth-child(2)").waitFor({ state: "attached" });
  expect(await flawsOf(page, "group-stopped")).toEqual([]);
  await page.getByRole("link", { name: "All groups" }).click();
  const row = page.getByRole("row", { name: /seats/ });
  await row.getByText("1 of 3").waitFor();

  for (const child of members.values()) child.kill("SIGKILL");
  await row.getByText("all members are missing").waitFor();
  await row.getByText("0 of 3").waitFor();
  await row.getByRole("link", { name: "seats" }).click();
  await page.getByText("Writes have stopped. 0 of 3 voters are present.").waitFor();
  expect(await flawsOf(page, "group-lost")).toEqual([]);
});

it("disables the transfer that a secret does not allow, with the remedy in sight", async () => {
  await using seed = await createNode({ ...common, network: "plain" });
  const [server] = await Promise.all([
    inspect(seed),
    startMember("single", { network: "plain", seeds: seed.addresses }, createGroupKey(), 1),
  ]);
  onTestFinished(() => void server.child.kill("SIGKILL"));
  const page = await open("?s=groups", server);
  await page.getByRole("link", { name: "seats" }).click();
  await page.getByText(/^This needs the grant operate:node.*--authority-key/).waitFor();
  expect(await button(page, "Transfer leadership").isDisabled()).toBe(true);
  expect(await flawsOf(page, "group-secret")).toEqual([]);
});
