/** @module-tag slow */

import { discovery } from "@mosaik/discovery";
import { digest } from "@mosaik/primitives";
import { diagnostics } from "@mosaik/transport";
import { expect, test } from "vitest";
import { OwnEntry, signEntry } from "../../../discovery/src/catalog/entry.ts";
import { cachingEd25519 } from "../../../discovery/test/caching-ed25519.ts";
import { SimulatedNetwork } from "../../../discovery/test/simulated-network.ts";
import { readBriefReport, readReport } from "../../src/operations/report.ts";

test("a catalog that does not fit into one answer is read page by page", async () => {
  const network = new SimulatedNetwork();
  await network.run(async () => {
    const node = await network.start({ discovery: discovery(), diagnostics: diagnostics() });
    const ids = new Set(Array.from({ length: 64 }, (_, at) => digest("stream", String(at))));
    for (let count = 0; count < 300; count++) {
      const identity = cachingEd25519.identity(network.world.random(`key ${count}`).bytes(32));
      const [nowMs, { networkId: id }] = [node.clock.now(), node.discovery.catalog.value.me];
      const own = new OwnEntry({
        peer: identity.peer,
        network: id,
        nowMs,
        tags: [],
        addresses: [],
      });
      const entry = { ...own.next(nowMs), offers: new Map([["stream.producer", ids]]) };
      node.discovery.addEntry(signEntry(entry, { identity, gone: false, repeatMs: 15_000 }).bytes);
    }
    await using inspection = await node.diagnostics.inspect(node.peer);
    const { signal } = new AbortController();
    expect((await readBriefReport(inspection, signal)).catalog?.size).toBe(300);
    const { catalog } = await readReport(inspection);
    expect(Object.keys(catalog?.peers ?? {})).toHaveLength(300);
  });
});
