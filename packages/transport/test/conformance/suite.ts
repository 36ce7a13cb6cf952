import { describe, it } from "vitest";
import { channelTests, flowTests } from "./channels.ts";
import { dialTests, endTests } from "./connections.ts";
import { type DeclareTest, Fixture, type TransportSuite } from "./fixture.ts";

/** Declares the tests that every transport must pass. */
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
