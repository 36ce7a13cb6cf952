import { type CollectionDefinition, isMosaikError, type Node } from "mosaik";

/**
 * The data nodes that start the key space. They are named, because up to seven aggregators start at once, and a mere
 * number of three founders is safe only for up to five.
 */
export const dataFounders = ["name=aggregator-1", "name=aggregator-2", "name=aggregator-3"];

/** The number of data nodes that start the further key spaces, which is also the number of replicas of each. */
export const spaceFounders = 3;

/** The key space to which the story moves a queue. */
export const samplesSpace = "samples";

/** The key spaces that the data nodes which join during the story may hold. */
export const dataNodeSpaces: readonly string[] = [samplesSpace, "north", "south"];

/** Makes a request again until the data nodes carry it out: they start together with all other nodes, and get killed. */
export async function patiently<Result>(request: () => Promise<Result>): Promise<Result> {
  for (;;) {
    try {
      return await request();
    } catch (error) {
      if (!isMosaikError(error) || !error.retryable) throw error;
    }
  }
}

/** Opens a collection or a queue as soon as the data nodes have started, and uses it unless the node closes first. */
export function whenOpen<Handle>(
  node: Node,
  definition: CollectionDefinition<Handle>,
  use: (handle: Handle) => unknown,
): void {
  inBackground(node, patiently(() => node.open(definition)).then(use));
}

/**
 * Lets a task run without waiting for it. If the node closes first, the task fails with `CLOSED`, which is expected.
 * Any other failure ends the process.
 */
export function inBackground(node: Node, task: Promise<unknown>): void {
  task.catch((error: unknown) => {
    if (!node.closing.aborted) throw error;
  });
}
