import { basename, join } from "node:path";
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import { bundle, configOf } from "./src/bundle.ts";
import { firstLoad } from "./src/first-load.ts";

// Pages are built like this. Libraries have larger parts for development.
beforeAll(() => void vi.stubEnv("NODE_ENV", "production"));
afterAll(() => void vi.unstubAllEnvs());

describe("bundled for browsers", () => {
  it.each([
    ["@mosaik/primitives", 33],
    ["@mosaik/primitives/system", 16],
    ["@mosaik/primitives/msgpack", 14],
    ["@mosaik/testing", 5],
    ["@mosaik/transport", 69],
    ["@mosaik/transport/libp2p", 128],
    ["@mosaik/transport/webrtc", 66],
    ["@mosaik/transport/browser", 4],
    ["@mosaik/transport/memory", 7],
    ["@mosaik/discovery", 51],
    ["@mosaik/streams", 69],
    ["@mosaik/streams/topics", 48],
    ["@mosaik/functions", 43],
    ["mosaik/zones", 27],
    ["@mosaik/groups", 109],
    ["@mosaik/groups/memory", 16],
    ["mosaik/operations", 46],
    ["@mosaik/primitives/storage", 2],
    ["@mosaik/primitives/storage/memory", 4],
    ["@mosaik/store/views", 77],
    ["mosaik", 564],
    ["mosaik/advanced", 513],
  ])("%s asks for nothing of Node, and is below %i kB compressed", async (entry, kilobytes) => {
    const { ofNode, gzipped } = await bundle(entry);
    expect(ofNode).toEqual([]);
    expect(gzipped / 1_000).toBeLessThan(kilobytes);
  });

  it("a page that reads a stream loads less than 245 kB compressed, ways through relays included", async () => {
    const { ofNode, gzipped } = await bundle(join(import.meta.dirname, "src/streams-client.ts"));
    expect(ofNode).toEqual([]);
    expect(gzipped).toBeLessThan(245_000);
  });

  it("a page that names its services loads less than 240 kB compressed before it is connected", async () => {
    const config = configOf(join(import.meta.dirname, "src/chosen-services.ts"));
    const isLater = (module: string) => module.endsWith("/circuits.ts");
    const { gzipped, later } = await firstLoad(config, isLater);
    expect(later.map((module) => basename(module))).toEqual(["circuits.ts"]);
    expect(gzipped).toBeLessThan(240_000);
  });

  it("a page that is a client of the key space has no code of groups or data nodes", async () => {
    const { ofNode, modules, gzipped } = await bundle(
      join(import.meta.dirname, "src/data-client.ts"),
    );
    expect(ofNode).toEqual([]);
    expect(modules.filter((path) => path.endsWith("/client/client.ts"))).toHaveLength(1);
    const ofDataNodes =
      /\/packages\/(groups\/|store\/src\/(data-node\/|disk\/|engine\/(machine|store)\.ts))/;
    expect(modules.filter((path) => ofDataNodes.test(path))).toEqual([]);
    expect(gzipped).toBeLessThan(271_000);
  });

  it("the inspector loads less than 299 kB compressed before it shows a network", async () => {
    const configFile = join(import.meta.dirname, "../../apps/inspector/vite.config.ts");
    const { gzipped, later } = await firstLoad({ configFile }, (module) =>
      module.includes("/screens/"),
    );
    expect(later.map((module) => module.replace(/.*\/screens\//, "")).sort()).toEqual([
      "data/collections.tsx",
      "data/locks.tsx",
      "data/logs.tsx",
      "data/schedules.tsx",
      "data/storage.tsx",
      "metrics/metrics.tsx",
      "queues/queues.tsx",
      "stream-detail.tsx",
      "topology/topology.tsx",
    ]);
    expect(gzipped).toBeLessThan(299_000);
  });

  it("what is for Node is found out", async () => {
    const { ofNode } = await bundle("@mosaik/groups/node");
    expect(ofNode.filter((each) => each.startsWith("node:fs in "))).not.toEqual([]);
  });
});
