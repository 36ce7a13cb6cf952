import { quoteForShell } from "@mosaik/primitives/internal";
import { inventoryPages } from "@mosaik/store/internal";
import { TopicsSection } from "@mosaik/streams/internal";
import type { InspectFlags, namedThings } from "../config/options.ts";
import type { Environment } from "../environment.ts";
import { hasOffer, readFromAll } from "../network/inspect.ts";
import { withNode } from "../network/join.ts";
import { learnedName } from "../output/peer-label.ts";
import { Printer } from "../output/printer.ts";
import { connectToSpaces } from "./data/data-nodes.ts";
import { readGroupViews } from "./groups/views.ts";
import { readStreams } from "./streams/list.ts";

/** Prints the names of all things of a kind, one per line, for completion. */
export async function printNames(
  environment: Environment,
  kind: (typeof namedThings)[number],
  options: InspectFlags,
): Promise<void> {
  const printer = new Printer(environment, options, "value");
  await withNode(environment, options, async (session) => {
    const named = {
      peers: async () =>
        [...session.node.discovery.catalog.value.peers.keys()].map((peer) =>
          wordFor(learnedName(peer), peer),
        ),
      groups: async () => {
        const groups = await readGroupViews(environment, options, session);
        return groups.map(({ id, name }) => wordFor(name, id));
      },
      streams: async () => {
        const { streams } = await readStreams(environment, options, session);
        return streams.map(({ id, name }) => wordFor(name, id));
      },
      topics: async () => {
        const { answers } = await readFromAll(
          environment,
          options,
          session,
          TopicsSection,
          (peer) => hasOffer(session.node, peer, "topic."),
        );
        return answers
          .flatMap(({ value }) => Object.values({ ...value?.published, ...value?.subscribed }))
          .flatMap(({ kind, name }) => (kind === "topic" ? [name] : []));
      },
      collections: async () => {
        const spaces = await connectToSpaces(environment, options, session, "list");
        const names: string[] = [];
        for (const { name: space } of spaces.filter(({ problem }) => problem === undefined)) {
          const query = { space, signal: session.deadline };
          for await (const page of inventoryPages(session.node.data.client, query))
            names.push(...page.map(({ name }) => name));
        }
        return names;
      },
    };
    const all = [...new Set((await named[kind]()).filter(isPlainWord))].sort();
    const isId = (name: string): boolean => /^[0-9a-f]{8}$/.test(name);
    const rows = [...all.filter((name) => !isId(name)), ...all.filter(isId)].map((name) => ({
      name,
    }));
    printer.list("names", rows, [{ title: "NAME", of: ({ name }) => name }]);
  });
}

/** Peers choose their names, which a shell must neither split nor expand, and a command must not take for an option. */
function isPlainWord(name: string): boolean {
  return quoteForShell(name) === name && !name.startsWith("-");
}

/** A name that can be completed, or else the start of the id. */
function wordFor(name: string | undefined, id: string): string {
  return name !== undefined && isPlainWord(name) ? name : id.slice(0, 8);
}
