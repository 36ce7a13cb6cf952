import { once } from "node:events";
import { describe, expect, it } from "vitest";
import { defineFunction, itemsOf } from "../src/index.ts";
import { type Cluster, inCluster, type Node } from "./cluster.ts";

const output = itemsOf<string>();
const Follow = defineFunction("follow", { output, subscription: true });
/** The same function, as a release without the option defines it. */
const Download = defineFunction("follow", { output });

/** Serves a generator that yields the node's peer id, and returns normally when its signal aborts. */
function serve(node: Node, definition = Follow) {
  return node.functions.serve(definition, async function* (_, { signal }) {
    yield node.peer;
    await once(signal, "abort");
  });
}

/** Reads the first item of a call. `end` resolves with the error or the result that follows it. */
async function subscribe(node: Node, definition = Follow) {
  const items = (await node.functions.call(definition))[Symbol.asyncIterator]();
  const { value: handler } = await items.next();
  return { handler, end: items.next().catch((error: unknown) => error) };
}

async function start(cluster: Cluster, ofCaller = Follow, ofServer = Follow) {
  const [caller, server] = [await cluster.node(), await cluster.node()];
  const served = serve(server, ofServer);
  return { caller, server, served, ...(await subscribe(caller, ofCaller)) };
}

const ended = (reason: "closed" | "lost") => ({
  code: "UNKNOWN_OUTCOME",
  message: expect.stringContaining("call again"),
  data: { reason },
});

describe("a subscription", () => {
  it("needs a streamed output", () => {
    expect(() => defineFunction("follow", { input: output, subscription: true })).toThrow(
      new TypeError(
        'the function "follow" is a subscription, but its output is not streamed: use output: itemsOf(schema)',
      ),
    );
  });

  it.each(["served", "server"] as const)("ends at once when this closes: %s", (what) =>
    inCluster(async (cluster) => {
      const started = await start(cluster);
      await cluster.within(100, started[what].close());
      expect(await cluster.within(10, started.end)).toMatchObject(ended("closed"));
    }),
  );

  it("ends at once even if its handler has not returned, and ignores its signal", () =>
    inCluster(async (cluster) => {
      const node = await cluster.node();
      const served = node.functions.serve(Follow, () => new Promise<never>(() => {}));
      const end = node.functions.call(Follow).catch((error: unknown) => error);
      await cluster.until(() => served.running === 1);
      await cluster.within(10, served.close());
      expect(await cluster.within(10, end)).toMatchObject(ended("closed"));
    }));

  it("of a closing node to itself ends, and then goes to another node", () =>
    inCluster(async (cluster) => {
      const [other, node] = [await cluster.node(), await cluster.node()];
      const Work = defineFunction("work");
      node.functions.serve(Work, () => cluster.sleep(1_000));
      serve(node);
      const work = node.functions.call(Work);
      const { end } = await subscribe(node);
      const closing = node.close();
      expect(await cluster.within(10, end)).toMatchObject(ended("closed"));
      const again = subscribe(node);
      serve(other);
      expect((await again).handler).toBe(other.peer);
      await Promise.all([work, closing]);
    }));

  it("that is closed counts against no circuit", () =>
    inCluster(async (cluster) => {
      const { caller, server, served } = await start(cluster);
      const young = await Promise.all(Array.from({ length: 6 }, () => subscribe(caller)));
      void served.close();
      serve(server);
      await Promise.all(young.map(({ end }) => end));
      await cluster.sleep(100);
      serve(caller);
      const prefer = ({ peer }: { readonly peer: string }) => (peer === server.peer ? 0 : 1);
      const items = await caller.functions.call(Follow, undefined, { prefer });
      expect((await items[Symbol.asyncIterator]().next()).value).toBe(server.peer);
    }));

  it("that is closed during the trial of a circuit leaves the trial to the next call", () =>
    inCluster(async (cluster) => {
      const caller = await cluster.node({ options: { tuning: { circuitFailures: 1 } } });
      const server = await cluster.node();
      const broken = server.functions.serve(Follow, () => Promise.reject(new Error("broken")));
      await expect(subscribe(caller)).rejects.toMatchObject({ code: "HANDLER_FAILED" });
      void broken.close();
      const served = serve(server);
      await cluster.sleep(2_000);
      const trial = await subscribe(caller);
      void served.close();
      serve(server);
      expect(await trial.end).toMatchObject(ended("closed"));

      serve(caller); // While the trial is taken, this handler gets all calls.
      await cluster.sleep(100);
      const prefer = ({ peer }: { readonly peer: string }) => (peer === server.peer ? 0 : 1);
      const items = await caller.functions.call(Follow, undefined, { prefer });
      expect((await items[Symbol.asyncIterator]().next()).value).toBe(server.peer);
    }));

  it("goes on after its function was closed and served again twice in quick succession", () =>
    inCluster(async (cluster) => {
      const started = await start(cluster);
      const { caller, server } = started;
      await cluster.sleep(5_000);
      await started.served.close();
      await cluster.sleep(30);
      const served = serve(server);
      const { end } = await subscribe(caller);
      // The second withdrawal is undone before it is announced, so the caller sees no new entry.
      const entry = () => caller.discovery.catalog.value.peers.get(server.peer);
      const before = entry();
      await served.close();
      await end;
      const again = subscribe(caller);
      await cluster.sleep(30);
      serve(server);
      expect(await cluster.within(1_100, again)).toMatchObject({ handler: server.peer });
      expect(entry()).toBe(before);
    }));
});

describe.each([
  ["both nodes", Follow, Follow],
  ["only the caller", Follow, Download],
  ["only the handler", Download, Follow],
])("a call that is a subscription for %s", (_, ofCaller, ofServer) => {
  it.each(["caller", "server"] as const)("ends on both nodes after a long pause of the %s", (who) =>
    inCluster(async (cluster) => {
      const started = await start(cluster, ofCaller, ofServer);
      const { served, end } = started;
      let hasEnded = false;
      void end.then(() => (hasEnded = true));
      cluster.pause(started[who]);
      await cluster.sleep(8_000);
      // The node that runs has gone by its own definition.
      if (who === "caller") expect(served.running).toBe(ofServer.subscription ? 0 : 1);
      else expect(hasEnded).toBe(ofCaller.subscription);
      cluster.resume(started[who]);
      expect(await cluster.within(100, end)).toMatchObject(
        ofCaller.subscription ? ended("lost") : { code: "UNKNOWN_OUTCOME" },
      );
      await cluster.until(() => served.running === 0, 100);
    }),
  );
});
