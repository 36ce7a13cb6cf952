import { invariant } from "@mosaik/primitives/internal";
import { withFacts } from "@mosaik/transport/internal";
import { quotaBytesDefault } from "../../config.ts";
import { defaultSpace } from "../../engine/spaces/names.ts";
import type { Reporter } from "../diagnostics/reporter.ts";
import { DataNodeSection } from "../diagnostics/sections.ts";
import { type DataNodeInit, type RunningSpace, startSpace } from "./data-node.ts";
import type { DataNode } from "./data-node-api.ts";
import { StandIn } from "./stand-in.ts";

/** Joins the group of each space, and serves it. The spaces share nothing but the node and its capacity. */
export async function startDataNode(
  init: DataNodeInit,
  names: readonly string[],
): Promise<DataNode> {
  const { context, discovery, options, storage } = init;
  const place = storage.durable && options.engine ? "disk" : "memory";
  const quotaBytes = Math.floor((options.quotaBytes ?? quotaBytesDefault[place]) / names.length);
  const reporters = new Set<Reporter>();
  const resources: Disposable[] = [
    context.diagnostics.addSection(DataNodeSection, () =>
      Array.from(reporters, (reporter) => reporter.report()),
    ),
  ];
  // A client that sees the default space must also see that it stands in, so this offer comes first.
  if (options.standsIn) resources.push(new StandIn(context, discovery, options.onStandInEnded));
  const spaces = new Map<string, RunningSpace>();
  const close = async (): Promise<void> => {
    const outcomes = await Promise.allSettled([...spaces.values()].map((one) => one.close()));
    for (const resource of resources.splice(0)) resource[Symbol.dispose]();
    for (const outcome of outcomes) if (outcome.status === "rejected") throw outcome.reason;
  };
  const outcomes = await Promise.allSettled(
    names.map((space) => {
      const logFacts = space === defaultSpace ? undefined : { space };
      const own = { context: withFacts(context, logFacts), space, logFacts, quotaBytes };
      return startSpace({ ...init, ...own, reporters });
    }),
  );
  for (const outcome of outcomes)
    if (outcome.status === "fulfilled") spaces.set(outcome.value.space, outcome.value);
  const failure = outcomes.find((outcome) => outcome.status === "rejected");
  if (failure !== undefined) {
    await close();
    throw failure.reason;
  }
  const [first] = spaces.values();
  invariant(first !== undefined, "a data node serves a space");
  return {
    group: first.group,
    spaces,
    get settled() {
      return [...spaces.values()].every(({ settled }) => settled);
    },
    close,
  };
}
