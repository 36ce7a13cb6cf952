import { inventoryPages } from "@mosaik/store/internal";
import { TopicsSection } from "@mosaik/streams/internal";
import type { InspectFlags, namedThings } from "../config/options.ts";
import type { Environment } from "../environment.ts";
import { readFromAll } from "../network/inspect.ts";
import { withNode } from "../network/join.ts";
import { peerLabel } from "../output/peer-label.ts";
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
      peers: async () => [...session.node.discovery.catalog.value.peers.keys()].map(peerLabel),
      groups: async () => {
        const groups = await readGroupViews(environment, options, session);
        return groups.map(({ id, name }) => (name.includes(" ") ? id.slice(0, 8) : name));
      },
      streams: async () => {
        const { streams } = await readStreams(environment, options, session);
        return streams.map(({ name }) => name);
      },
      topics: async () => {
        const { answers } = await readFromAll(environment, options, session, TopicsSection);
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
    // Peers choose these names, and shells would split them at spaces.
    const names = (await named[kind]()).filter((name) => /^[\w.:/-]+…?$/.test(name));
    const all = [...new Set(names)].map((name) => name.replace("…", "")).sort();
    const isId = (name: string): boolean => /^[0-9a-f]{8}$/.test(name);
    const rows = [...all.filter((name) => !isId(name)), ...all.filter(isId)].map((name) => ({
      name,
    }));
    printer.list("names", rows, [{ title: "NAME", of: ({ name }) => name }]);
  });
}
