import type { DiscoveryEvent } from "@mosaik/discovery";
import { isNameTag } from "@mosaik/primitives/internal";
import type { JoinFlags } from "../../config/options.ts";
import type { Environment } from "../../environment.ts";
import { withNode } from "../../network/join.ts";
import { peerLabel } from "../../output/peer-label.ts";
import { type Facts, Printer } from "../../output/printer.ts";
import type { Style } from "../../output/text.ts";

const styles: Readonly<Record<string, Style>> = {
  discovered: "green",
  updated: "dim",
  departed: "red",
  lagged: "yellow",
};

/** Prints each peer that joins, changes or leaves, until interrupted. */
export async function watchPeers(environment: Environment, options: JoinFlags): Promise<void> {
  const printer = new Printer(environment, options, "ndjson");
  await withNode(environment, options, async ({ node, signal }) => {
    const print = (event: DiscoveryEvent): Promise<void> => {
      const facts = factsOf(event);
      const style = styles[event.kind];
      const what = { text: event.kind.padEnd(10), ...(style === undefined ? {} : { style }) };
      printer.item(facts, () => [what, { text: `  ${lineOf(event)}` }]);
      return printer.drained();
    };
    const events = node.discovery.events({ signal });
    const known = [...node.discovery.catalog.value.peers.values()];
    for (const entry of known.sort((a, b) => (a.peer < b.peer ? -1 : 1))) {
      await print({ kind: "discovered", entry });
    }
    for await (const event of events) await print(event);
    signal.throwIfAborted();
  });
}

function factsOf(event: DiscoveryEvent): Facts {
  const at = new Date();
  if (event.kind === "lagged") return { at, event: event.kind, missed: event.missed };
  const { peer, tags, addresses } = event.entry;
  const reason = event.kind === "departed" ? { reason: event.reason } : {};
  return { at, event: event.kind, peer, tags: [...tags].sort(), addresses, ...reason };
}

function lineOf(event: DiscoveryEvent): string {
  if (event.kind === "lagged") return `${event.missed} events were missed`;
  const { peer, tags } = event.entry;
  const reason = event.kind === "departed" ? `: ${event.reason}` : "";
  const others = [...tags].filter((tag) => !isNameTag(tag)).sort();
  return `${peerLabel(peer)} ${others.join(" ")}${reason}`;
}
