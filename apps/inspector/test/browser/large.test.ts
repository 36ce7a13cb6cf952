import type { Page } from "playwright";
import { describe, expect, it } from "vitest";
import { beginsAt, largeNetwork } from "./large.ts";
import { nodeShape, useRig } from "./rig.ts";

const rig = useRig();

const size = { nodes: 500, edges: 2_000, seconds: 2, updatesPerSecond: 10 };
const facts = largeNetwork(size);
const factsAt = (ms: number) => facts.filter(({ at }) => at === beginsAt + ms);

/** Runs in the page. It resolves when the page has stopped asking for frames, so that everything has been drawn. */
async function untilAtRest(): Promise<void> {
  const request = window.requestAnimationFrame;
  let idleFrames = 0;
  window.requestAnimationFrame = (draw) => {
    idleFrames = 0;
    return request(draw);
  };
  while (idleFrames++ < 3) await new Promise((resolve) => request(() => setTimeout(resolve)));
  window.requestAnimationFrame = request;
}

/** Runs in the page. It counts the changes of the graph's elements from now on. */
function countChanges(graph: Element): { edgePaths: number; others: number } {
  const counts = { edgePaths: 0, others: 0 };
  new MutationObserver((changes) => {
    for (const { attributeName } of changes)
      counts[attributeName === "d" ? "edgePaths" : "others"]++;
  }).observe(graph, { subtree: true, attributes: true, childList: true, characterData: true });
  return counts;
}

/** Opens the topology with every layer shown. */
async function openTopology(page: Page): Promise<void> {
  await page
    .getByTestId("verdict")
    .filter({ hasText: `${size.nodes} nodes` })
    .waitFor();
  await page.keyboard.press("g");
  await page.keyboard.press("t");
  for (const layer of ["Gossip", "Connections"]) await page.getByLabel(layer).check();
}

describe("a network of 500 nodes and 2,000 edges, with ten updates a second", () => {
  it.each([
    ["moving", "no-preference"],
    ["still", "reduce"],
  ] as const)(
    "comes to rest, and then redraws only the edges that change, %s",
    async (_, reducedMotion) => {
      const { page, faults, tell } = await rig.show(factsAt(0));
      await page.emulateMedia({ reducedMotion });
      await openTopology(page);
      await page.getByLabel("By role").uncheck();
      await page
        .locator("g.node")
        .nth(size.nodes - 1)
        .waitFor();
      await page.evaluate(untilAtRest);
      // The page ignores a section that does not fit its schema, so outdated facts would have fewer edges.
      for (const kind of ["stream", "gossip"])
        expect(await page.locator(`svg.graph path.${kind}`).count(), kind).toBeGreaterThan(0);
      const changes = await page.locator("svg.graph").evaluateHandle(countChanges);
      for (let ms = 100; ms <= 2_000; ms += 100) {
        await tell(factsAt(ms));
        await page.evaluate(untilAtRest);
      }
      // Two subscriptions have moved in these twenty updates. The edges share a few paths, which keeps a frame cheap.
      expect(await changes.jsonValue()).toEqual({ edgePaths: 2, others: 0 });
      expect(await page.locator("path.edge").count()).toBeLessThan(size.edges / 10);
      expect(faults).toEqual([]);
      await page.context().close();
    },
  );

  it("is drawn by role at first; one role is then drawn by its nodes", async () => {
    const { page, faults } = await rig.show(factsAt(0));
    await openTopology(page);
    const nodes = page.locator("g.node");
    await nodeShape(page, "sensor × 100").click();
    await nodes.filter({ hasText: "node-495" }).waitFor();
    expect(await nodes.count()).toBe(100);
    expect(faults).toEqual([]);
    await page.context().close();
  });
});
