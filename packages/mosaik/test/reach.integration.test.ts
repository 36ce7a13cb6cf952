import { describe, expect, inject, it } from "vitest";
import { missingNamespaces } from "./reach/networks.ts";
import { tryReach } from "./reach/try-reach.ts";

const missing = missingNamespaces();

/** Stops a test that hangs: how long it takes says more of the machine than of the nodes. */
const withinMs = 150_000;

const all = ["call", "group", "stream"];

describe.skipIf(missing !== undefined)(`without options (${missing ?? "in namespaces"})`, () => {
  const direct = ["both behind NAT", "IPv6 only", "one behind NAT"] as const;

  it.each(direct.slice(0, inject("casesMax")))(
    "nodes reach each other directly: %s",
    async (name) => {
      const { exchanges, directMs } = await tryReach(name, withinMs, true);
      expect(Object.keys(exchanges).sort()).toEqual(all);
      expect(directMs).toBeDefined();
    },
  );

  it("nodes with symmetric NATs reach each other through a public one", async () => {
    const { exchanges } = await tryReach("both behind symmetric NAT", withinMs, false);
    expect(Object.keys(exchanges).sort()).toEqual(all);
  });
});
