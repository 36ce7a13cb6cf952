import { randomUUID } from "node:crypto";
import { createNode, type Node } from "mosaik";

/**
 * The names that the examples of a package, one of its folders, or a page may use without declaring them, each with a function that
 * creates its value. `context/jobs.ts` serves the docstrings of `@mosaik/store/jobs`, and `context/jobs.page.ts` serves the
 * page `jobs.md`. Every example gets a new node and new values.
 */
export type Context = Record<string, (node: Node) => unknown>;

/** Starts the `node` of an example: a data node in a network of its own, which keeps its data in memory. */
export function startNode(): Promise<Node> {
  return createNode({
    network: `example-${randomUUID()}`,
    data: "memory",
    listen: ["127.0.0.1:0"],
  });
}
