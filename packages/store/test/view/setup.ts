import { inspect } from "node:util";
import { discovery } from "@mosaik/discovery";
import { type Logger, silentLogger } from "@mosaik/primitives";
import { streams } from "@mosaik/streams";
import type { NodeInit } from "../../../discovery/test/simulated-network.ts";
import { keyspaceClient } from "../../src/index.ts";
import { views } from "../../src/replay/view/index.ts";
import type { Cluster } from "../cluster.ts";

/** Starts a client that has streams and views. */
export function viewer(cluster: Cluster, init: NodeInit = {}) {
  const services = {
    discovery: discovery(),
    streams: streams(),
    ...keyspaceClient(),
    views: views(),
  };
  return cluster.start(services, { seededWith: "all", ...init });
}

/** The names of the problems that a node has. */
export function problemsOf(node: Awaited<ReturnType<typeof viewer>>): string[] {
  return node.status.value.problems.map(({ name }) => name);
}

/** A logger that keeps every line with all its facts, including the messages and the data of errors. */
export function collectLog(): { readonly lines: string[]; readonly log: Logger } {
  const lines: string[] = [];
  const write = (...parts: unknown[]): void => void lines.push(inspect(parts, { depth: null }));
  const log: Logger = { ...silentLogger, info: write, warn: write, error: write, child: () => log };
  return { lines, log };
}

/** Starts a data node that lets all peers use the log and read checkpoints. Only a node with the returned key may write them. */
export async function withOneWriter(cluster: Cluster): Promise<Uint8Array> {
  const keys = [new Uint8Array(32).fill(1), new Uint8Array(32).fill(2)] as const;
  const peerOf = async (secretKey: Uint8Array) => {
    const probe = await cluster.client({ secretKey, seededWith: "none", isListening: false });
    await probe.close();
    return probe.peer;
  };
  const grants = {
    "*": ["read:log:events", "append:log:events", "read:collection:view.*"],
    [await peerOf(keys[0])]: ["keep:data"],
    [await peerOf(keys[1])]: ["write:collection:view.*"],
  } as const;
  await cluster.dataNode({ founders: 1 }, { grants, secretKey: keys[0] });
  return keys[1];
}
