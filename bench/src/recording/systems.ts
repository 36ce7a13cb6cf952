import { randomUUID } from "node:crypto";
import { join } from "node:path";
import { freePort, startSlowProxy } from "@mosaik/testing/internal/processes";
import type { Child } from "../processes/child.ts";
import { type JetStreamSync, startJetStream } from "../speed/jetstream-servers.ts";
import type { Site } from "../speed/systems.ts";
import type { Calls } from "./calls.ts";
import type { QuoteSize } from "./quotes.ts";

/** The servers of a case, and how far away their clients are. */
export type Layout =
  | { readonly servers: 1; readonly roundTripMs?: number }
  | { readonly servers: 3; readonly roundTripMs?: undefined };

/** The processes through which items reach a log. */
interface Writer {
  /** Sends the items. */
  readonly source: Child<Calls>;
  /** Learns that they are stored. */
  readonly confirmer: Child<Calls>;
}

/** The running servers of one side. */
export interface System {
  readonly serverPids: readonly number[];
  /** The folder of the first server. */
  readonly folder: string;
  /** A process that reads without the delay of the layout. */
  readonly nearby: Child<Calls>;
  /** Stores the first `count` quotes, without that delay. */
  fill(count: number, size: QuoteSize): Promise<void>;
  startWriter(): Promise<Writer>;
  startReader(): Promise<Child<Calls>>;
}

/** Starts the servers of a system. */
export type StartSystem = (site: Site<Calls>, layout: Layout) => Promise<System>;

/** Data nodes, with a producer and a recorder in processes of their own. */
export const mosaik: StartSystem = async (site, layout) => {
  const port = await freePort();
  const seeds = [`127.0.0.1:${await portAtDistance(site, port, layout)}`];
  const network = `recording-${randomUUID()}`;
  const dataOf = (number: number) => ({
    network,
    dir: join(site.folder, String(number)),
    founders: layout.servers,
  });
  const first = site.start("data-node");
  const others = Array.from({ length: layout.servers - 1 }, () => site.start("data-node"));
  await first.call("join", { ...dataOf(0), listen: [`127.0.0.1:${port}`], announce: seeds });
  for (const [index, node] of others.entries())
    await node.call("join", { ...dataOf(index + 1), seeds });

  async function startClient(): Promise<Child<Calls>> {
    const client = site.start("client");
    await client.call("join", { network, seeds });
    return client;
  }
  return {
    serverPids: [first, ...others].map(({ pid }) => pid),
    folder: dataOf(0).dir,
    nearby: first,
    async fill(count, size) {
      await first.call("record", null);
      await first.call("send", { first: 0, count, size });
      await first.call("waitForEvents", count);
    },
    async startWriter() {
      const [source, confirmer] = await Promise.all([startClient(), startClient()]);
      await confirmer.call("record", null);
      return { source, confirmer };
    },
    startReader: startClient,
  };
};

/** Servers of NATS with a stream in files. Clients call the stream's leader. */
export function jetStream(sync: JetStreamSync): StartSystem {
  return async (site, layout) => {
    const { serverPids, ports } = await startJetStream(site, layout.servers, sync);
    const admin = site.start("client");
    const leader = await admin.call("createJetStream", {
      port: ports[0] ?? 0,
      replicas: layout.servers,
    });
    const leaderPort = ports[leader] ?? 0;
    // A single server syncs once for an atomic batch, and otherwise for each item. In all other setups, atomic batches are slower.
    const isAtomic = sync === "always" && layout.servers === 1;
    await admin.call("connectToJetStream", { port: leaderPort, isAtomic });
    const port = await portAtDistance(site, leaderPort, layout);

    async function startClient(): Promise<Child<Calls>> {
      const client = site.start("client");
      await client.call("connectToJetStream", { port, isAtomic });
      return client;
    }
    return {
      serverPids,
      folder: join(site.folder, "0"),
      nearby: admin,
      async fill(count, size) {
        await admin.call("send", { first: 0, count, size });
        await admin.call("waitForEvents", count);
      },
      async startWriter() {
        const publisher = await startClient();
        return { source: publisher, confirmer: publisher };
      },
      startReader: startClient,
    };
  };
}

/** The port at which clients reach a server. If they are distant, it belongs to a proxy that ends with the site. */
async function portAtDistance(site: Site<Calls>, port: number, layout: Layout): Promise<number> {
  if (layout.roundTripMs === undefined) return port;
  return site.servers.use(await startSlowProxy(port, { latencyMs: layout.roundTripMs / 2 })).port;
}
