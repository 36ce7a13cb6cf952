import keyvTestSuite, { keyvIteratorTests } from "@keyv/test-suite";
import Keyv from "keyv5";
import { createNode, type Node } from "mosaik";
import * as vitest from "vitest";
import { KeyvStore } from "../../src/keyv/index.ts";

// The suite waits in real time, so it gets a real node.
let node: Node;
vitest.beforeAll(async () => {
  node = await createNode({ network: "keyv-suite", data: "memory" });
});
vitest.afterAll(() => node.close());

// The suite is made for Keyv 5, but its types resolve "keyv" to the version 6 that is installed beside it.
const Keyv5 = Keyv as unknown as Parameters<typeof keyvTestSuite>[1];
const store = () => new KeyvStore(node);

/** One test of the suite gives one store to two namespaces, which is refused. keyv.test.ts iterates with two stores. */
function it(title: string, test: (context: vitest.TestContext) => Promise<void>): void {
  if (title !== "iterator() doesn't yield values from other namespaces") vitest.it(title, test);
  else {
    vitest.it("a store that two namespaces share is refused", (context) =>
      vitest.expect(test(context)).rejects.toThrow("create a KeyvStore for each Keyv"),
    );
  }
}
const runner = { ...vitest, it } as typeof vitest; // the iterator tests use no other form of `it`

vitest.describe("@keyv/test-suite", () => keyvTestSuite(vitest, Keyv5, store));
vitest.describe("its iterator tests", () => keyvIteratorTests(runner, Keyv5, store));
