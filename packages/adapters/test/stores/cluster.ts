import { silentLogger } from "@mosaik/primitives";
import { moveData } from "@mosaik/store/internal";
import { createTestCluster, type TestCluster, type TestNode } from "mosaik/testing";
import { expect } from "vitest";

/** What the data nodes hold of a map. This counts expired entries too, until they are really removed. */
export async function spaceOf(node: Pick<TestNode, "data">, name: string) {
  const info = (await node.data.list()).find((collection) => collection.name === name);
  return { entries: info?.entries, bytes: info?.bytes };
}

/** Crashes two of the three data nodes, and returns a function that restarts them. */
export async function loseQuorum(cluster: TestCluster): Promise<() => Promise<void>> {
  const crashed = cluster.dataNodes.slice(1);
  for (const node of crashed) cluster.crash(node);
  await cluster.advance(5_000);
  return async () => {
    for (const node of crashed) await cluster.restart(node);
    await cluster.leader();
  };
}

/** Starts a network whose spaces `default` and `events` have one data node each, and a client. */
export async function startTwoSpaces(options: { readonly quotaBytes?: number } = {}) {
  const cluster = await createTestCluster({
    dataNodes: 1,
    space: "default",
    log: silentLogger,
    ...options,
  });
  const [main] = cluster.dataNodes as [TestNode];
  const dataNodes = {
    default: main,
    events: await cluster.addNode({ space: "events" }),
  };
  const node = await cluster.addNode();
  const move = (to: string, ...collections: string[]) =>
    cluster.advanceUntil(moveData(node.data.client, { to, collections }));
  /** Begins a move, and leaves the collections frozen until the leader of their space calls it off. */
  const freeze = async (to: string, ...collections: string[]): Promise<void> => {
    const stop = new AbortController();
    const moving = moveData(
      node.data.client,
      { to, collections },
      {
        signal: stop.signal,
        onProgress: ({ step }) => void (step === "copying" && stop.abort()),
      },
    );
    await expect(cluster.advanceUntil(moving)).rejects.toMatchObject({ name: "AbortError" });
  };
  const placeOf = async (name: string) =>
    (await node.data.list())
      .filter((each) => each.name === name)
      .map(({ space = "default" }) => space);
  return {
    cluster,
    dataNodes,
    node,
    move,
    freeze,
    placeOf,
    [Symbol.asyncDispose]: () => cluster[Symbol.asyncDispose](),
  };
}
