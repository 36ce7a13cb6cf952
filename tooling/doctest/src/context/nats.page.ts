import { blockFiles } from "@mosaik/store/views/node";
import type { Node } from "mosaik";
import type { Context } from "../context.ts";
import { context as history } from "./history.ts";
import { context as streams } from "./streams.ts";

export const context = {
  ship: streams.ship,
  /** Stands for a node with a `dir`: it retains streams on disk. */
  keeper: (node) => {
    const retain: Node["history"]["retain"] = (stream, options) =>
      node.history.retain(stream, { ...options, storage: blockFiles(history.dir()) });
    return { history: { retain } };
  },
} satisfies Context;
