import { discovery } from "@mosaik/discovery";
import { streams } from "@mosaik/streams";
import type { NodeInit } from "../../../../discovery/test/simulated-network.ts";
import type { Cluster } from "../../../test/cluster.ts";
import { keyspaceClient } from "../../index.ts";
import { views } from "../index.ts";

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
