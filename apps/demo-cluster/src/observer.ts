import type { LogView } from "mosaik";
import { createNode, type GroupKey, type Logger, type Node, type PeerEntry } from "mosaik";
import { ClusterView } from "./cluster-view.ts";
import { anyOf, flowOf, Statuses, Summaries, tagsOf } from "./contract.ts";
import { followLatest } from "./latest.ts";
import { joinLedger, type LedgerGroup } from "./ledger.ts";
import { Reporter } from "./reporter.ts";
import { inBackground } from "./shared-data.ts";
import { stateOf, type Total, Totals } from "./totals.ts";

/** The dashboard's node. It is a node like any other, and the dashboard's only source of data. */
export interface Observer {
  readonly node: Node;
  readonly view: ClusterView;
  /** Its own membership of the aggregators' group: an observer, with a copy of the ledger. */
  readonly ledger: LedgerGroup;
  /** Leaves the network. Idempotent. */
  close(): Promise<void>;
}

/** Joins a network and begins to observe. */
export async function createObserver(init: {
  readonly network: string;
  readonly key: GroupKey;
  readonly seed: string;
  readonly log: Logger;
}): Promise<Observer> {
  const node = await createNode({
    network: init.network,
    seeds: [init.seed],
    tags: tagsOf("dashboard", "dashboard"),
    listen: ["127.0.0.1:0"],
    log: init.log,
  });
  const view = new ClusterView();
  const reporter = new Reporter(node);
  void followCatalog(node, view);
  const statuses = node.streams.consume(Statuses, { peers: anyOf(flowOf(Statuses).from) });
  void reporter.follow(statuses, (status, peer) => view.reported(peer, status));
  const summaries = node.streams.consume(Summaries, { peers: anyOf(flowOf(Summaries).from) });
  void reporter.follow(summaries, () => {}); // only their sequence numbers are checked
  const ledger = await joinLedger(node, init.key, "observer");
  reporter.keeps(ledger);
  inBackground(node, followLedger(ledger, view));
  followLatest(node, (latest) => {
    reporter.shares(latest);
    view.shared(latest);
  });
  const totals = node.views.fold(Totals);
  void followTotals(totals, view);
  // Its own status needs no network to reach it.
  const reporting = reporter.start((status) => view.reported(node.peer, status));
  return {
    node,
    view,
    ledger,
    async close() {
      reporting[Symbol.dispose]();
      await node.close();
    },
  };
}

/** Records the states of its own view, with which the story compares those of the recorders. */
async function followTotals(totals: LogView<Total>, view: ClusterView): Promise<void> {
  for await (const _ of totals.watch()) view.folded(stateOf(totals));
}

async function followLedger(ledger: LedgerGroup, view: ClusterView): Promise<void> {
  ledger.status.subscribe((status) => {
    if (view.ledger) view.agreed(status, view.ledger.state);
  });
  await ledger.when.online(); // the aggregators may start long after the dashboard
  for await (const { value: state } of ledger.watch("state")) {
    view.agreed(ledger.status.value, state);
  }
}

async function followCatalog(node: Node, view: ClusterView): Promise<void> {
  const events = node.discovery.events();
  readCatalog(node, view);
  for await (const event of events) {
    const now = performance.now();
    if (event.kind === "lagged") readCatalog(node, view);
    else if (event.kind === "departed") view.departed(event.entry.peer, event.reason, now);
    else view.discovered(event.entry);
  }
}

/** Synchronizes the view with the catalog. */
function readCatalog(node: Node, view: ClusterView): void {
  const { me, peers } = node.discovery.catalog.value;
  const now = performance.now();
  const entries = new Map<string, PeerEntry>([...peers, [me.peer, me]]);
  for (const entry of entries.values()) view.discovered(entry);
  for (const { peer } of view.present) {
    if (!entries.has(peer)) view.departed(peer, "unnoticed", now);
  }
}
