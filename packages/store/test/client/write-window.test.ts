import { World } from "@mosaik/testing";
import { expect, test } from "vitest";
import { type Transmission, WriteWindow } from "../../src/client/write-window.ts";
import type { KeyspaceLink } from "../../src/engine/wire.ts";

const MiB = 1_024 * 1_024;
const frameBytes = 500_000;

/** Fills the window of a session for each peer in twenty round trips, and returns the bytes of the last. */
async function fill(...peers: string[]): Promise<number[]> {
  const world = new World({ seed: 1 });
  const all: WriteWindow[] = [];
  const sessions = peers.map((peer) => ({
    window: new WriteWindow(world.clock(), all, () => Number.POSITIVE_INFINITY),
    link: { peer, full: false } as KeyspaceLink, // all that a window reads
    sent: [] as Transmission[],
  }));
  for (let round = 0; round < 20; round++) {
    for (const { window, link, sent } of sessions) {
      for (const one of sent.splice(0)) {
        window.answered(one, 100);
        window.end(one);
      }
      while (sent.length === 0 || window.hasRoom(link, 1))
        sent.push(window.begin(0, frameBytes, link));
    }
    await world.run(100);
  }
  return sessions.map(({ sent }) => sent.length * frameBytes);
}

test("the spaces of one data node share 4 MiB, and none of them starves", async () => {
  const bytes = await fill("a", "a", "a");
  expect(bytes.reduce((sum, one) => sum + one)).toBeLessThanOrEqual(4 * MiB);
  expect(Math.min(...bytes)).toBeGreaterThanOrEqual(2 * frameBytes);
});

test("each data node has a window of its own", async () => {
  expect(await fill("a", "b")).toEqual([4_000_000, 4_000_000]);
});
