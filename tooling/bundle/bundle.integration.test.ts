import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import { bundle } from "./src/bundle.ts";

// Pages are built like this. Libraries have larger parts for development.
beforeAll(() => void vi.stubEnv("NODE_ENV", "production"));
afterAll(() => void vi.unstubAllEnvs());

describe("bundled for browsers", () => {
  // Between them, these reach every package that runs in a browser.
  it.each([
    "mosaik",
    "mosaik/advanced",
    "mosaik/operations",
    "mosaik/webrtc",
    "mosaik/zones",
    "@mosaik/testing",
  ])("%s asks for nothing of Node", async (entry) => {
    expect((await bundle(entry)).ofNode).toEqual([]);
  });

  it("a client of the key space has no code of groups, data nodes or schedules", async () => {
    const { ofNode, modules } = await bundle(join(import.meta.dirname, "src/data-client.ts"));
    expect(ofNode).toEqual([]);
    expect(modules.filter((path) => path.endsWith("/client/client.ts"))).toHaveLength(1);
    const ofDataNodes =
      /\/packages\/(groups\/|store\/src\/(server\/data-node\/|engine\/disk\/|engine\/(machine|store)\.ts))/;
    expect(modules.filter((path) => ofDataNodes.test(path))).toEqual([]);
    expect(modules.filter((path) => /croner|schedule-runner/.test(path))).toEqual([]);
  });

  it("what is for Node is found out", async () => {
    const { ofNode } = await bundle("@mosaik/groups/node");
    expect(ofNode.filter((each) => each.startsWith("node:fs in "))).not.toEqual([]);
  });
});
