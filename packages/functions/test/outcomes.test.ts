import {
  createLogger,
  isMosaikError,
  type LogFacts,
  type Logger,
  type MosaikError,
} from "@mosaik/primitives";
import { describe, expect, it } from "vitest";
import { type CallContext, defineFunction } from "../src/index.ts";
import { type Cluster, inCluster, type Node } from "./cluster.ts";

const Charge = defineFunction<string, string>("charge");
const Look = defineFunction<string, string>("look", { idempotent: true });
const Outer = defineFunction<string, string>("outer");

/** The error that a call fails with. */
async function errorOf(call: Promise<unknown>): Promise<MosaikError> {
  const outcome = await call.catch((error: unknown) => error);
  if (!isMosaikError(outcome)) throw outcome;
  return outcome;
}

/** A caller, and handlers that are known to it. */
async function start(cluster: Cluster, handlers: number): Promise<readonly [Node, ...Node[]]> {
  const caller = await cluster.node();
  const others = await Promise.all(Array.from({ length: handlers }, () => cluster.node()));
  return [caller, ...others];
}

const never = (): Promise<never> => new Promise(() => {});

it("a handler that fails each of many calls logs a few of them, and how many it left out", () =>
  inCluster(async (cluster) => {
    const logged: LogFacts[] = [];
    const note = (_: string, facts: LogFacts = {}): void => void logged.push(facts);
    const quiet = { warn: () => {}, info: () => {}, debug: () => {} };
    const log: Logger = { ...quiet, error: note, child: () => log };
    const options = { tuning: { circuitFailures: 1_000 } };
    const [handler, caller] = [await cluster.node({ log }), await cluster.node({ options })];
    handler.functions.serve(Charge, () => {
      throw new Error("broken");
    });
    const fail = () => errorOf(caller.functions.call(Charge, "card"));
    for (let count = 0; count < 100; count++) await fail();
    const before = logged.length;
    expect(before).toBeLessThan(15);
    await cluster.sleep(10_000);
    await fail();
    expect(logged[before]).toMatchObject({ error: new Error("broken"), omitted: 100 - before });
  }));

describe("a call that a handler got", () => {
  it("does not run again when the handler dies, and the error says that it may have run", () =>
    inCluster(async (cluster) => {
      const [caller, ...handlers] = await start(cluster, 3);
      const ran: Node[] = [];
      for (const node of handlers) {
        node.functions.serve(Charge, () => {
          ran.push(node);
          return never();
        });
      }
      const call = errorOf(caller.functions.call(Charge, "card", { timeoutMs: 60_000 }));
      await cluster.until(() => ran.length === 1);
      const [victim] = ran;
      if (victim !== undefined) cluster.kill(victim);
      const error = await cluster.within(10_000, call);
      expect(error).toMatchObject({ code: "UNKNOWN_OUTCOME", retryable: false });
      expect(error.data).toEqual({ peer: victim?.peer, reason: "lost" });
      expect(ran).toHaveLength(1);
    }));

  it("runs elsewhere when the handler dies, if the function is idempotent", () =>
    inCluster(async (cluster) => {
      const [caller, ...handlers] = await start(cluster, 2);
      const ran: Node[] = [];
      for (const node of handlers) {
        node.functions.serve(Look, () => (ran.push(node) === 1 ? never() : "seen"));
      }
      const call = caller.functions.call(Look, "card");
      await cluster.until(() => ran.length === 1);
      if (ran[0] !== undefined) cluster.kill(ran[0]);
      expect(await cluster.within(8_000, call)).toBe("seen");
      expect(new Set(ran).size).toBe(2);
    }));

  it("ends at its deadline with an unknown outcome, and aborts the handler's signal", () =>
    inCluster(async (cluster) => {
      const [caller, shop] = await start(cluster, 1);
      let context: CallContext | undefined;
      shop?.functions.serve(Charge, (_, given) => {
        context = given;
        return never();
      });
      const error = await errorOf(caller.functions.call(Charge, "card", { timeoutMs: 2_000 }));
      expect(error).toMatchObject({
        code: "UNKNOWN_OUTCOME",
        data: { reason: "timeout" },
      });
      await cluster.until(() => context?.signal.aborted === true, 100);
    }));

  it("is cancelled at the handler when the caller aborts", () =>
    inCluster(async (cluster) => {
      const [caller, shop] = await start(cluster, 1);
      let signal: AbortSignal | undefined;
      shop?.functions.serve(Charge, (_, context) => {
        signal = context.signal;
        return never();
      });
      const abort = new AbortController();
      const call = caller.functions.call(Charge, "card", { signal: abort.signal });
      const outcome = call.catch((error: unknown) => error);
      await cluster.until(() => signal !== undefined);
      abort.abort("changed my mind");
      expect(await outcome).toBe("changed my mind");
      await cluster.until(() => signal?.aborted === true, 100);
    }));

  it("fails if the handler throws an undeclared error, and is not tried elsewhere", () =>
    inCluster(async (cluster) => {
      const [caller, ...handlers] = await start(cluster, 2);
      let ran = 0;
      for (const node of handlers) {
        node.functions.serve(Look, () => {
          ran++;
          throw new Error("the password of the database is …");
        });
      }
      const error = await errorOf(caller.functions.call(Look, "card"));
      expect(error.code).toBe("HANDLER_FAILED");
      expect(error.message).not.toContain("password");
      expect(ran).toBe(1);
    }));
});

describe("a nested call", () => {
  it("inherits the deadline and the signal of the call that makes it", () =>
    inCluster(async (cluster) => {
      const [caller, outer, inner] = await start(cluster, 2);
      let nested: CallContext | undefined;
      outer?.functions.serve(Outer, (card, { call }) => call(Charge, card, { timeoutMs: 60_000 }));
      inner?.functions.serve(Charge, (_, context) => {
        nested = context;
        return never();
      });
      const call = errorOf(caller.functions.call(Outer, "card", { timeoutMs: 3_000 }));
      await cluster.until(() => nested !== undefined);
      expect(nested?.remainingMs).toBeLessThan(3_000);
      expect(nested?.signal.aborted).toBe(false);
      expect((await call).code).toBe("UNKNOWN_OUTCOME");
      await cluster.until(() => nested?.signal.aborted === true, 100);
    }));
});

describe("a call that did not run", () => {
  it("goes to another handler while one is at its limit, and fails at once when all are", () =>
    inCluster(async (cluster) => {
      const [caller, ...handlers] = await start(cluster, 2);
      const served = handlers.map((node) =>
        node.functions.serve(Charge, never, { maxConcurrent: 2 }),
      );
      await caller.functions.when.available(Charge, { atLeast: 2 });
      const calls = Array.from({ length: 4 }, () => errorOf(caller.functions.call(Charge, "card")));
      await cluster.until(() => served.every(({ running }) => running === 2));
      const error = await cluster.within(50, errorOf(caller.functions.call(Charge, "one more")));
      expect(error).toMatchObject({ code: "UNAVAILABLE", retryable: true });
      const refusals = Object.fromEntries(handlers.map(({ peer }) => [peer, "no-capacity"]));
      expect(error.data).toEqual({ refusals });
      for (const call of calls) expect((await call).code).toBe("UNKNOWN_OUTCOME");
    }));

  it("says at its deadline that no node serves the function", () =>
    inCluster(async (cluster) => {
      const [caller] = await start(cluster, 0);
      const error = await errorOf(caller.functions.call(Charge, "card", { timeoutMs: 500 }));
      expect(error.code).toBe("UNAVAILABLE");
      expect(error.message).toContain('no node serves "charge" version 1');
    }));

  it("is not lost when its handler closes: a rolling restart fails no call", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const [caller, ...handlers] = await start(cluster, 3);
      const serve = (node: Node) =>
        node.functions.serve(Charge, async (card) => {
          await cluster.sleep(20);
          return card;
        });
      for (const node of handlers) serve(node);
      await caller.functions.when.available(Charge, { atLeast: 3 });
      let isOver = false;
      const answers: string[] = [];
      const callers = Array.from({ length: 10 }, async () => {
        while (!isOver) answers.push(await caller.functions.call(Charge, "card"));
      });
      for (const node of handlers) {
        await node.close();
        serve(await cluster.node());
        await cluster.sleep(1_000);
      }
      isOver = true;
      await Promise.all(callers);
      expect(answers.length).toBeGreaterThan(1_000);
    }),
  );
});

describe("a handler that fails", () => {
  it("gets no calls for a while, then one, then its share again", () =>
    inCluster(async (cluster) => {
      const [caller, shop, spare] = await start(cluster, 2);
      let [ran, isBroken] = [0, true];
      shop?.functions.serve(Charge, () => {
        ran++;
        if (isBroken) throw new Error("broken");
        return "shop";
      });
      const prefer = ({ peer }: { readonly peer: string }) => (peer === shop?.peer ? 0 : 1_000);
      const call = () => caller.functions.call(Charge, "card", { prefer });
      for (let count = 0; count < 5; count++)
        expect((await errorOf(call())).code).toBe("HANDLER_FAILED");
      spare?.functions.serve(Charge, () => "spare");
      await caller.functions.when.available(Charge, { atLeast: 2 });
      expect([await call(), ran]).toEqual(["spare", 5]);
      await cluster.sleep(2_000);
      isBroken = false;
      expect(await Promise.all([call(), call()])).toEqual(["shop", "spare"]);
      await cluster.sleep(1_000);
      expect(await Promise.all([call(), call()])).toEqual(["shop", "shop"]);
    }));

  it.each([
    ["time out", never, "UNKNOWN_OUTCOME"],
    ["make it throw", () => Promise.reject(new Error("bad card")), "HANDLER_FAILED"],
  ])("still gets calls if it is the only one, after ten that %s", (_, misbehave, code) =>
    inCluster(async (cluster) => {
      const [caller, shop] = await start(cluster, 1);
      shop?.functions.serve(Charge, (card) => (card === "bad" ? misbehave() : card));
      await caller.functions.call(Charge, "good");
      for (let count = 0; count < 10; count++) {
        const error = await errorOf(caller.functions.call(Charge, "bad", { timeoutMs: 300 }));
        expect(error.code).toBe(code);
      }
      expect(await caller.functions.callAll(Charge, "good")).toMatchObject([{ value: "good" }]);
      expect(await caller.functions.call(Charge, "good")).toBe("good");
    }),
  );

  it("with a value that cannot be inspected fails that call, and logs it", () =>
    inCluster(async (cluster) => {
      const logged: string[] = [];
      const log = createLogger((level, _name, _message, { error }) => {
        if (level === "error") logged.push(String(error));
      });
      const [shop, caller] = [await cluster.node({ log }), await cluster.node()];
      const { proxy, revoke } = Proxy.revocable({}, {});
      revoke();
      const fail = (): never => {
        throw proxy;
      };
      shop.functions.serve(Charge, (how) => (how === "throw" ? fail() : Promise.reject(proxy)));
      for (const how of ["throw", "reject"]) {
        expect((await errorOf(caller.functions.call(Charge, how))).code).toBe("HANDLER_FAILED");
      }
      shop.functions.serve(Look, () => "", { allow: fail });
      expect((await errorOf(caller.functions.call(Look, ""))).code).toBe("UNAVAILABLE");
      expect(logged).toEqual(Array(3).fill("Error: the thrown value cannot be inspected"));
    }));
});
