import { expect, it } from "vitest";
import { kindOf, placeOf } from "./file-kind.ts";

it("the lists of places, and the file's path, say what it may do", () => {
  const kinds = {
    "packages/groups/src/raft/election.ts": "pure",
    "packages/groups/src/raft/election.test.ts": "test",
    "packages/transport/src/libp2p/transport.ts": "adapter",
    "packages/store/src/engine/disk/disk-engine.ts": "source",
    "packages/store/src/engine/disk/node/index.ts": "adapter",
    "packages/streams/src/index.ts": "source",
    "packages/streams/test/world.ts": "test",
    "packages/streams/tsup.config.ts": "outside",
    "apps/demo-cluster/src/main.ts": "outside",
  };
  for (const [path, kind] of Object.entries(kinds))
    expect(`${path} ${kindOf(path)}`).toBe(`${path} ${kind}`);
});

it("the longest place that fits a file counts; a file is not a prefix of others", () => {
  expect(placeOf("a/b/c.ts", ["a/", "a/b/", "a/b/d/"])).toBe("a/b/");
  expect(placeOf("a/b/c.ts", ["a/", "a/b/c.ts"])).toBe("a/b/c.ts");
  expect(placeOf("a/b.tsx", ["a/b.ts", "b/"])).toBeUndefined();
});
