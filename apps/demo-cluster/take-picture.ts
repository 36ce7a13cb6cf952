// Takes the picture of the README: the inspector's Overview of the demo, without a filter. `pnpm picture` runs it.
import { join } from "node:path";
import { chromium } from "playwright";
import { chromiumFlags, findChromium } from "../../tooling/scripts/browser/chromium.ts";
import { createCluster } from "./src/cluster/cluster.ts";
import { offerInspector } from "./src/dashboard/inspector-page.ts";

const path = join(import.meta.dirname, "../../docs/images/demo-graph.png");
const width = 1_360;

const executablePath = findChromium();
await using browser = await chromium.launch({
  args: chromiumFlags,
  ...(executablePath ? { executablePath } : {}),
});
const cluster = await createCluster({
  network: "demo",
  counts: { sensor: 4, aggregator: 3, recorder: 1, worker: 2, reader: 1 },
  log: "error",
  metrics: false,
  say: () => {},
  signal: new AbortController().signal,
});
try {
  const page = await browser.newPage({ viewport: { width, height: 860 }, deviceScaleFactor: 1.5 });
  page.setDefaultTimeout(120_000);
  await page.goto((await offerInspector(cluster.node)).link);
  // By the twentieth report, the rates no longer show the backlog of the start.
  await page.getByText(/^[2-9]\d completed$/).waitFor();
  await page.getByText("no problems").waitFor();
  const graph = await page.getByRole("region", { name: "Data flow" }).boundingBox();
  if (graph === null) throw new Error("the Overview shows no graph");
  await page.screenshot({ path, clip: { x: 0, y: 0, width, height: graph.y + graph.height + 12 } });
  console.log(`wrote ${path}`);
} finally {
  await cluster.close();
}
