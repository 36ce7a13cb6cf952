import { describe, expect, it } from "vitest";
import { brokenAt } from "./fixture.ts";
import { placeImports } from "./place-imports.ts";

// The lists of places.ts name these folders.
const raft = "packages/groups/src/raft";
const storage = "packages/groups/src/storage/node";
const world = {
  [`${raft}/a.ts`]: "",
  [`${storage}/a.ts`]: 'import { readFile } from "node:fs/promises";',
  "packages/groups/src/wire.ts": 'import * as v from "valibot"; export type A = Promise<1>;',
  "packages/groups/src/member.ts": "export async function a() {}",
  "packages/groups/src/handle.ts": 'export { a } from "./member.ts";',
  "packages/transport/src/internal.ts":
    'export { frame } from "./framing.ts";\nexport { createNode } from "./node.ts";',
  "packages/transport/src/framing.ts": "",
  "packages/transport/src/network.ts": "const a = crypto;",
};
const broken = (path: string, text: string): string[] =>
  brokenAt(placeImports, { ...world, [path]: text });

describe("place-imports", () => {
  it("lets pure code import pure and harmless files, types, and the packages listed with it", () => {
    expect(brokenAt(placeImports, world)).toEqual([]);
    for (const text of [
      'import { a } from "./a.ts";',
      'import { Open } from "../wire.ts";',
      'import { digest } from "@mosaik/primitives";',
      'import type { Member } from "../member.ts";',
      'import type { Network } from "@mosaik/transport";',
    ]) {
      expect(broken(`${raft}/b.ts`, text)).toEqual([]);
    }
    expect(
      broken(
        "packages/streams/src/producer/send-queue.ts",
        'import { frame } from "@mosaik/transport/internal";',
      ),
    ).toEqual([]);
  });

  it("finds everything else that pure code imports", () => {
    for (const text of [
      'import { a } from "../member.ts";',
      'import { a } from "../handle.ts";',
      'import { a } from "../storage/node/a.ts";',
      'import { createHash } from "node:crypto";',
      'import { ed25519 } from "@mosaik/primitives/system";',
      'import { frame } from "@mosaik/transport/internal";',
      'import { ulid } from "ulid";',
    ]) {
      expect(`${text} ${broken(`${raft}/b.ts`, `\n${text}`)}`).toBe(`${text} ${raft}/b.ts:2`);
      expect(broken(`${raft}/b.test.ts`, text)).toEqual([]);
    }
    const path = "packages/streams/src/producer/send-queue.ts";
    expect(broken(path, 'import { createNode } from "@mosaik/transport/internal";')).toHaveLength(
      1,
    );
    expect(broken(path, 'import * as transport from "@mosaik/transport/internal";')).toHaveLength(
      1,
    );
  });

  it("finds code that performs effects and touches Node or an adapter instead of a port", () => {
    const path = "packages/groups/src/b.ts";
    for (const from of [
      "node:fs",
      "libp2p",
      "@multiformats/multiaddr",
      "./storage/node/a.ts",
      "@mosaik/primitives/system",
      "@mosaik/transport/libp2p",
    ]) {
      const text = `import { a } from "${from}";\nexport const b = a;`;
      expect(`${from} ${broken(path, text)}`).toBe(`${from} ${path}:1`);
    }
  });

  it("lets an entry of a package export adapters, all but the main one", () => {
    const text = 'export { a } from "./storage/node/a.ts";';
    expect(broken("packages/groups/src/node.ts", text)).toEqual([]);
    expect(broken("packages/groups/src/index.ts", text)).toHaveLength(1);
  });

  it("finds libp2p outside of its folder, types and adapters included", () => {
    const text = 'import type { Stream } from "@libp2p/interface";';
    expect(broken("packages/transport/src/network.ts", text)).toHaveLength(1);
    expect(broken("packages/transport/src/memory/a.ts", text)).toHaveLength(1);
    expect(broken("packages/transport/src/libp2p/a.ts", text)).toEqual([]);
  });
});
