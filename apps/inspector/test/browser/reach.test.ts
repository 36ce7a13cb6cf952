import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { encodeHex } from "@mosaik/primitives/internal";
import { ed25519, systemRandom } from "@mosaik/primitives/system";
import {
  createLogger,
  createNode,
  defineEventLog,
  defineMap,
  defineQueue,
  type Node,
} from "mosaik";
import type { Page } from "playwright";
import * as v from "valibot";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { home, type Server, startServer, useRig } from "./rig.ts";
import { act, flawsOf } from "./shop-rig.ts";

const rig = useRig();
let node: Node;
let server: Server;

beforeAll(async () => {
  const key = systemRandom.bytes(32);
  writeFileSync(join(home, "reach.key"), encodeHex(key));
  const authorities = [ed25519.identity(key).peer];
  const options = {
    network: "reach",
    authorities,
    listen: ["127.0.0.1:0"],
    mdns: false,
    log: createLogger(() => {}),
  };
  node = await createNode({ ...options, tags: ["name=data-1"], data: "memory", founders: 1 });
  const joining = ["--network", "reach", "--seed", node.addresses[0] ?? ""];
  server = await startServer([...joining, "--authority-key", "reach.key"]);
});

afterAll(async () => {
  server.child.kill("SIGKILL");
  await node.close();
});

async function open(query: string): Promise<Page> {
  const { page, faults } = await rig.open(server.url + query);
  onTestFinished(async () => {
    await page.context().close();
    expect(faults).toEqual([]);
  });
  return page;
}

const range = (length: number): number[] => Array.from({ length }, (_, at) => at);
const link = (page: Page, name: string) => page.getByRole("link", { name, exact: true });
const search = (page: Page) => page.getByRole("searchbox", { name: "Search", exact: true });
const names = (page: Page) => page.getByRole("rowheader").allTextContents();

/** Presses a button of the pager, and waits until it names these rows. */
async function turn(page: Page, name: string, rows: string): Promise<void> {
  await page.getByRole("button", { name }).click();
  await page.getByText(rows, { exact: true }).waitFor();
}

it("pages through a map in both directions, and finds keys as they are printed", async () => {
  const map = await node.open(defineMap("customers", { key: v.any(), schema: v.number() }));
  await Promise.all(range(170).map((at) => map.set(`cust-${100 + at}`, at)));
  await map.set(["cust-1", 1], 0);
  const page = await open("?s=data&sel=customers&o-entries=-key");
  await turn(page, "Next page", "51–100 of 171");
  await turn(page, "Next page", "101–150 of 171");
  await page.reload();
  await page.getByText("101–150 of 171").waitFor();
  await turn(page, "Previous page", "51–100 of 171");
  expect((await names(page))[0]).toBe('"cust-150"');
  expect(await page.getByRole("columnheader").getByRole("button").count()).toBe(0);
  await turn(page, "Last page", "122–171 of 171");

  await search(page).fill(' "cust-1');
  await page.getByText("Rows 1–50").waitFor();
  await turn(page, "Next page", "Rows 51–100");
  await turn(page, "Next page", "Rows 101");
  expect(await names(page)).toEqual(['["cust-1",1]']);
  await turn(page, "Previous page", "Rows 51–100");
  expect(await flawsOf(page, "reach-entries")).toEqual([]);
  await search(page).fill("nobody");
  await page.getByText("No key starts like this.").waitFor();
  await page.getByText("No job has such an id or key.").waitFor();
});

it("reaches the oldest events of a log, and reads an offset as it is printed", async () => {
  const log = await node.open(defineEventLog("clicks", { schema: v.number() }));
  await Promise.all(range(1_100).map((at) => log.append(at, { id: `${"f".repeat(80)}/${at}` })));
  const page = await open("?s=logs&sel=clicks");
  await page.getByText("The first offset is 0.").waitFor();
  await turn(page, "Oldest events", "Offsets 24 to 0");
  await turn(page, "Newer events", "Offsets 49 to 25");
  const offset = page.getByRole("textbox", { name: "From the offset" });
  await offset.fill("1,000 ");
  await page.getByText("Offsets 1,000 to 976").waitFor();
  await page.getByText(/^f+…f+\/1000$/).waitFor();
  expect(await flawsOf(page, "reach-log")).toEqual([]);
  await offset.fill("1,5");
  await page.getByText("That is not an offset.").waitFor();
});

it("keeps causes apart by their port, retries only one, and keeps the page across Back", async () => {
  const queue = await node.open(
    defineQueue("bills", { schema: v.number(), retry: { attempts: 1 } }),
  );
  const idOf = (at: number): string => `tenant:${"0123456789".repeat(4)}:invoice:${at}`;
  const worker = await queue.work((value) => {
    throw new Error(`connect ECONNREFUSED 10.0.0.${value}:${value % 4 === 0 ? 6379 : 5432}`);
  });
  await queue.addMany(range(80).map((value) => ({ id: idOf(value), value })));
  await expect.poll(async () => (await queue.counts()).failed, { timeout: 20_000 }).toBe(80);
  await queue.pause();
  const page = await open("?s=queues&sel=bills&tab=failed");
  await page.getByRole("link", { name: "20 jobs Error: connect ECONNREFUSED …:6379" }).waitFor();
  await page.getByRole("link", { name: "60 jobs Error: connect ECONNREFUSED …:5432" }).click();
  await page.getByText("Rows 1–25").waitFor();
  const first = await names(page);
  await turn(page, "Next page", "Rows 26–50");
  const second = await names(page);
  await turn(page, "Next page", "Rows 51–60");
  expect(new Set([...first, ...second, ...(await names(page))]).size).toBe(60);
  await turn(page, "Previous page", "Rows 26–50");
  await page.getByRole("rowheader").getByRole("link").first().click();
  await page.getByTestId("state").waitFor();
  await page.goBack();
  await page.getByText("Rows 26–50").waitFor();
  expect(await names(page)).toEqual(second);
  expect(await flawsOf(page, "reach-causes")).toEqual([]);

  await act(page, "Retry all of these");
  await page.getByText("Retried 60 jobs.").waitFor();
  const { jobs } = await queue.page({ state: "failed" }, { limit: 100 });
  expect(jobs.map(({ error }) => /:(6379|5432)/.exec(error ?? "")?.[1])).toEqual(
    Array(20).fill("6379"),
  );

  await search(page).fill(`${idOf(7)} `);
  await search(page).press("Enter");
  await page.waitForURL((url) => url.searchParams.get("job") === idOf(7));
  await worker.close();
});

it("finds, opens and ends a lock behind 1,100 others", async () => {
  await Promise.all(range(1_100).map((at) => node.lock(`a:${at}`, { leaseMs: 60_000 })));
  const deploy = await node.lock("deploy", { leaseMs: 60_000 });
  const page = await open("?s=locks");
  await turn(page, "Next page", "101–200 of 1,101");
  await turn(page, "Last page", "1,101 of 1,101");
  expect(await flawsOf(page, "reach-locks")).toEqual([]);
  await turn(page, "First page", "1–100 of 1,101");
  await search(page).fill("deploy ");
  await link(page, "deploy").click();
  await page.reload();
  await act(page, "End the lease on this lock");
  await expect.poll(() => deploy.signal.aborted, { timeout: 30_000 }).toBe(true);
});
