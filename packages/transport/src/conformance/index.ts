/**
 * The tests that every transport must pass. If you write your own transport, call {@link transportSuite} in a Vitest
 * file.
 *
 * @module
 */

import { describe, it } from "vitest";
import { channelTests, flowTests } from "./channels.ts";
import { dialTests, endTests } from "./connections.ts";
import { type DeclareTest, Fixture, type TransportSuite } from "./fixture.ts";

export type { TransportEnvironment, TransportSuite } from "./fixture.ts";

/**
 * Declares the conformance tests of transports, for vitest. Every adapter must pass them.
 *
 * @example
 * ```ts
 * // not run: declares tests, which only vitest can
 * import { systemClock, systemRandom } from "@mosaik/primitives/system";
 * import { transportSuite } from "@mosaik/transport/conformance";
 * import { libp2pTransport } from "@mosaik/transport/libp2p";
 *
 * transportSuite({
 *   name: "libp2p over TCP",
 *   createEnvironment: () => ({
 *     clock: systemClock,
 *     random: systemRandom,
 *     transport: libp2pTransport({ listen: ["/ip4/127.0.0.1/tcp/0"] }),
 *     deadAddress: "/ip4/127.0.0.1/tcp/1",
 *   }),
 * });
 * ```
 */
export function transportSuite(suite: TransportSuite): void {
  const fact: DeclareTest = (title, check) => {
    it(title, { timeout: testMs }, async () => {
      const environment = await suite.createEnvironment();
      const fixture = new Fixture(environment);
      const test = async (): Promise<void> => {
        try {
          await check(fixture);
        } finally {
          await fixture.close();
        }
        fixture.check();
      };
      try {
        await (environment.run === undefined ? test() : environment.run(test));
      } finally {
        await environment.close?.();
      }
    });
  };
  describe(`${suite.name} is a transport`, () => {
    describe("dialling", () => dialTests(fact));
    describe("channels", () => channelTests(fact));
    describe("flow", () => flowTests(fact));
    describe("endings", () => endTests(fact));
  });
}

/** Timeout of a test in real time, for adapters with sockets on a busy machine. */
const testMs = 30_000;
