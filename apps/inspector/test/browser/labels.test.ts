import type { Page } from "playwright";
import { expect, it } from "vitest";
import { nodeShape, useNetwork } from "./rig.ts";

const network = useNetwork();

/** The names that an edge or another name overlaps, by the geometry that the browser has really drawn. */
function overlapped(page: Page): Promise<string[]> {
  return page.evaluate(() => {
    const labels = [...document.querySelectorAll(".graph .label")].map((label) => ({
      name: label.textContent,
      box: label.getBoundingClientRect(),
    }));
    const found = new Set<string>();
    for (const edge of document.querySelectorAll<SVGPathElement>(".graph .edge")) {
      const toScreen = edge.getScreenCTM() ?? undefined;
      for (let along = edge.getTotalLength(); along > 0; along -= 2) {
        const { x, y } = DOMPoint.fromPoint(edge.getPointAtLength(along)).matrixTransform(toScreen);
        for (const { name, box } of labels) {
          if (x > box.left && x < box.right && y > box.top && y < box.bottom) found.add(name);
        }
      }
    }
    for (const one of labels) {
      for (const { name, box } of labels.filter((other) => other !== one)) {
        const across = Math.min(box.right, one.box.right) - Math.max(box.left, one.box.left);
        const down = Math.min(box.bottom, one.box.bottom) - Math.max(box.top, one.box.top);
        if (across > 0 && down > 0) found.add(`${name} and ${one.name}`);
      }
    }
    return [...found];
  });
}

it.each([
  ["streams and groups", "stream,group"],
  ["every kind of edge", "stream,group,gossip,connection"],
])("no label in the topology overlaps an edge or another label, with %s", async (_, layers) => {
  const { page, faults } = await network.join("?s=overview");
  await page.getByText(/9 nodes, 2 groups healthy, 2 streams/).waitFor();
  await page.goto(new URL(`?s=topology&layers=${layers}`, page.url()).href);
  await page.locator(".graph .edge.group[d]").first().waitFor({ state: "attached" });
  await page.getByText("Still connecting").waitFor({ state: "detached" });
  await page.locator(".graph .label").nth(8).waitFor();
  // The page keeps its last state once it has no feed, so nothing moves while the labels are measured.
  await page.route("**/api/feed", (route) => route.abort());
  await page.locator(".where .state.no-server").waitFor();
  await expect.poll(() => overlapped(page), { timeout: 60_000 }).toEqual([]);

  // Edges keep clear of a label that is dragged across them, too.
  await nodeShape(page, "recorder").hover();
  await page.mouse.down();
  await page.mouse.move(740, 420, { steps: 5 });
  const crossed = (await overlapped(page)).filter((name) => !name.includes(" and "));
  expect(crossed).toEqual([]);
  expect(faults).toEqual([]);
  await page.context().close();
});
