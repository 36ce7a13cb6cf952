import { discovery } from "@mosaik/discovery";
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
