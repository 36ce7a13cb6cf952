import type { Page } from "playwright";
import { describe, expect, it } from "vitest";
import { beginsAt, largeRecording } from "./large.ts";
import { nodeShape, useRig } from "./rig.ts";

const rig = useRig();

const size = { nodes: 500, edges: 2_000, seconds: 15, updatesPerSecond: 10 };
const framesMin = 30 / Number(process.env["MOSAIK_SLACK"] ?? 1);

/** Resolves with the number of frames that the page draws in some seconds. */
const countFrames = (seconds: number): Promise<number> =>
  new Promise((resolve) => {
    const begun = performance.now();
    let frames = 0;
    const count = (now: number): void => {
      frames += 1;
      if (now - begun < seconds * 1_000) requestAnimationFrame(count);
      else resolve(frames);
    };
    requestAnimationFrame(count);
  });

/**
 * Frames in a second of processor time of the page's thread. A machine without other work draws at
 * least as many in a second.
 */
async function frameRate(page: Page): Promise<number> {
  const cdp = await page.context().newCDPSession(page);
  await cdp.send("Performance.enable", { timeDomain: "threadTicks" });
  const spent = async (): Promise<number> => {
    const { metrics } = await cdp.send("Performance.getMetrics");
    return metrics.find(({ name }) => name === "TaskDuration")?.value ?? Number.NaN;
  };
  const before = await spent();
  const frames = await page.evaluate(countFrames, 3);
  return frames / ((await spent()) - before);
}

/** Opens the recording at its beginning, with every layer of the topology shown. */
async function openTopology(page: Page): Promise<void> {
  const buffer = Buffer.from(largeRecording(size));
  const file = { name: "large.mosaik.ndjson", mimeType: "application/x-ndjson", buffer };
  await page.locator("input[type=file]").setInputFiles(file);
  await page
    .getByTestId("verdict")
    .filter({ hasText: `${size.nodes} nodes` })
    .waitFor();
  await page.getByRole("slider", { name: "Moment" }).fill(String(beginsAt));
  await page.keyboard.press("g");
  await page.keyboard.press("t");
  for (const layer of ["Gossip", "Connections"]) await page.getByLabel(layer).check();
}

describe("a network of 500 nodes and 2,000 edges, with ten updates a second", () => {
  it.each([
    ["moving", "no-preference"],
    ["still", "reduce"],
  ] as const)("is drawn at above 30 frames a second, %s", async (_, reducedMotion) => {
    const { page, faults } = await rig.open();
    await page.emulateMedia({ reducedMotion });
    await openTopology(page);
    await page.getByLabel("By role").uncheck();
    await page
      .locator("g.node")
      .nth(size.nodes - 1)
      .waitFor();
    await page.getByRole("button", { name: "Play" }).click();
    const rate = await frameRate(page);
    console.info(`frames a second, ${reducedMotion}: ${Math.round(rate)}`);
    expect(rate).toBeGreaterThan(framesMin);
    await page.getByRole("button", { name: "Pause playback" }).click();
    expect(Number(new URL(page.url()).searchParams.get("at"))).toBeGreaterThan(beginsAt + 2_000);
    expect(faults).toEqual([]);
    await page.context().close();
  });

  it("is drawn by role at first; one role is then drawn by its nodes", async () => {
    const { page, faults } = await rig.open();
    await openTopology(page);
    const nodes = page.locator("g.node");
    await nodeShape(page, "sensor × 100").click();
    await nodes.filter({ hasText: "node-495" }).waitFor();
    expect(await nodes.count()).toBe(100);
    expect(faults).toEqual([]);
    await page.context().close();
  });
});
