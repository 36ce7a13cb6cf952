import { setTimeout as sleep } from "node:timers/promises";
import { createNode, defineStream, silentLogger } from "mosaik";
import { expect, it, onTestFinished } from "vitest";
import { isPictured, picture, startServer, useRig } from "./rig.ts";

const rig = useRig();
const Quotes = defineStream<string>("quotes");

it("the page shows the gaps that a slow consumer's program has counted, also after it has left", async () => {
  const common = { network: "losses", mdns: false, log: silentLogger } as const;
  await using feed = await createNode({ ...common, tags: ["name=feed-1"] });
  const seeds = feed.addresses;
  await using board = await createNode({ ...common, seeds, tags: ["name=slow-1"] });
  const serving = startServer(["--network", "losses", "--seed", seeds[0] ?? ""]);
  onTestFinished(async () => void (await serving).child.kill("SIGKILL"));

  const producer = feed.streams.produce(Quotes, { lag: { maxItems: 20 } });
  const fast = feed.streams.consume(Quotes);
  const slow = board.streams.consume(Quotes, { tuning: { windowBytes: 16_384 } });
  await Promise.all([fast.when.subscribed(), slow.when.subscribed()]);
  const counted = { sent: 0, received: 0, gaps: 0, disconnections: 0 };
  void (async () => {
    for await (const _ of fast);
  })();
  void (async () => {
    for await (const delivery of slow.deliveries()) {
      if (delivery.kind === "gap") {
        counted.gaps += delivery.count ?? 0;
        counted.disconnections++;
      } else {
        counted.received++;
        await sleep(50);
      }
    }
  })();
  for (; counted.disconnections < 2; counted.sent++) {
    await producer.send("x".repeat(1_000));
    await sleep(10);
  }
  const patience = { timeout: 60_000 };
  await expect.poll(() => counted.received + counted.gaps, patience).toBe(counted.sent);
  const gaps = counted.gaps.toLocaleString("en");

  const { page, faults } = await rig.open((await serving).url);
  onTestFinished(() => page.context().close());
  const takePictures = async (name: string): Promise<void> => {
    for (const width of isPictured ? [390, 1_360] : []) {
      for (const colorScheme of ["dark", "light"] as const) {
        await page.setViewportSize({ width, height: 900 });
        await page.emulateMedia({ colorScheme });
        await picture(page, `${name}-${width}-${colorScheme}`);
      }
    }
  };
  const problem = page.locator(".problems li", { hasText: "slow-1 loses items of quotes" });
  await expect.poll(() => problem.textContent(), patience).toContain(`It has lost ${gaps} items`);
  expect(await problem.getByRole("link").getAttribute("href")).toContain(board.peer);
  const figure = page.locator(".figures > div", { hasText: "Items lost in 1 h" }).locator("dd");
  expect(await figure.first().textContent()).toBe(gaps);
  await page.getByRole("searchbox").fill("nothing of this name");
  await page.getByText("The filter hides the graph").waitFor();
  await takePictures("lost-overview");
  await page.getByRole("searchbox").fill("");

  await page.getByRole("navigation").getByRole("link", { name: "Streams" }).click();
  expect(await page.locator('[data-title="Lost"]').textContent()).toBe(gaps);
  await takePictures("lost-streams");
  await page.getByRole("link", { name: "quotes" }).click();
  const row = page
    .getByRole("region", { name: "Consumers", exact: true })
    .getByRole("row")
    .filter({ hasText: "slow-1" });
  const cell = (title: string) => row.locator(`[data-title="${title}"]`).textContent();
  expect(await cell("Lost")).toBe(gaps);
  expect(await cell("Received")).toBe(counted.received.toLocaleString("en"));
  await expect.poll(() => cell("Behind by"), patience).toBe("0 s");
  // The loop needs five seconds for these items, which all fit into its buffer.
  await producer.sendMany(Array.from({ length: 100 }, () => "x"));
  await expect.poll(() => cell("Behind by"), patience).toMatch(/^[1-9] s$/);
  await takePictures("lost-stream");

  await slow.close();
  await expect.poll(() => cell("State"), patience).toBe("left or disconnected");
  expect(await cell("Lost in 1 h")).toBe(`at least ${gaps}`);
  expect(faults).toEqual([]);
});
