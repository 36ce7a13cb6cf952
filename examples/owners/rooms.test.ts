/** @module-tag slow */
import { createTestCluster, type TestCluster } from "mosaik/testing";
import { expect, test } from "vitest";
import { followRoom, say, startWorker } from "./rooms.ts";

/** Starts a worker, and a gateway that has said some lines in the lobby. */
async function setUpLobby(cluster: TestCluster, lines: readonly string[]) {
  const worker = await cluster.addNode({ setup: startWorker });
  const gateway = await cluster.addNode();
  for (const text of lines) await say(gateway, "lobby", text);
  return { worker, gateway };
}

/** Adds a client that follows the lobby. Returns the lines that it shows. */
async function addClient(cluster: TestCluster, { pauseMs = 0 } = {}): Promise<string[]> {
  const node = await cluster.addNode();
  const shown: string[] = [];
  void (async () => {
    for await (const event of followRoom(node, "lobby", node.closing, (ms) => node.sleep(ms))) {
      if (event.kind === "reset") shown.length = 0;
      else shown.push(event.text);
      if (pauseMs > 0) await node.sleep(pauseMs);
    }
  })();
  return shown;
}

const options = { dataNodes: 1, seed: 1, latencyMs: [1, 3] } as const;

test.each([
  { fault: "closes", withinMs: 1_000 },
  { fault: "crashes", withinMs: 13_000 },
])(
  "a client follows its room to the next owner if the owner $fault",
  async ({ fault, withinMs }) => {
    await using cluster = await createTestCluster(options);
    const { worker, gateway } = await setUpLobby(cluster, ["hello"]);
    await cluster.addNode({ setup: startWorker });
    const shown = await addClient(cluster);
    await cluster.advanceUntil(() => shown.length === 1);

    const faultAt = gateway.now();
    if (fault === "closes") await worker.close();
    else cluster.crash(worker);
    await cluster.advance(200);
    await say(gateway, "lobby", "again");
    await cluster.advanceUntil(() => shown.length === 2);
    expect(shown).toEqual(["hello", "again"]);
    expect(gateway.now() - faultAt).toBeLessThan(withinMs);
  },
);

test("a client gets a snapshot above 4 MiB, and each line that is said meanwhile exactly once", async () => {
  await using cluster = await createTestCluster(options);
  const lines = Array.from({ length: 45 }, (_, index) => String(index).padEnd(100_000));
  const { gateway } = await setUpLobby(cluster, lines);
  const shown = await addClient(cluster, { pauseMs: 100 });
  await cluster.advanceUntil(() => shown.length > 0);
  await say(gateway, "lobby", "meanwhile");
  expect(shown.length).toBeLessThan(10);

  await cluster.advance(10_000);
  const trimmed = (texts: readonly string[]) => texts.map((text) => text.trim());
  expect(trimmed(shown)).toEqual([...trimmed(lines), "meanwhile"]);
});
