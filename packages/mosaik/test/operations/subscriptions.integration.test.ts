// The real clients of graphql-ws and tRPC keep their subscriptions when their server is replaced.
import { addAbortListener, once } from "node:events";
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import {
  createTRPCClient,
  createWSClient,
  httpSubscriptionLink,
  type TRPCLink,
  wsLink,
} from "@trpc/client";
import { initTRPC } from "@trpc/server";
import { createHTTPHandler } from "@trpc/server/adapters/standalone";
import { applyWSSHandler } from "@trpc/server/adapters/ws";
import { EventSource } from "eventsource";
import { buildSchema } from "graphql";
import { createClient } from "graphql-ws";
import { useServer } from "graphql-ws/use/ws";
import { expect, onTestFinished, test } from "vitest";
import { WebSocketServer } from "ws";
import { z } from "zod";
import { createNode, defineTopic, silentLogger } from "../../src/index.ts";
import { drainOnClose } from "../../src/operations/index.ts";

const News = defineTopic("news", { schema: z.string() });

interface Release {
  readonly closing: AbortSignal;
  news(): AsyncGenerator<{ news: string }>;
}

interface Library {
  serve(server: Server, release: Release): void;
  subscribe(port: number, heard: unknown[]): void;
}

const graphqlWs: Library = {
  serve(server, { news }) {
    const schema = buildSchema("type Query { ok: Boolean } type Subscription { news: String }");
    useServer({ schema, roots: { subscription: { news } } }, new WebSocketServer({ server }));
  },
  subscribe(port, heard) {
    const client = createClient({ url: `ws://127.0.0.1:${port}`, shouldRetry: () => true });
    onTestFinished(() => client.dispose());
    client.subscribe<{ news: string }>(
      { query: "subscription { news }" },
      {
        next: ({ data }) => heard.push(data?.news),
        error: (error) => heard.push(error),
        complete: () => heard.push("complete"),
      },
    );
  },
};

const trpc = initTRPC.context<Release>().create();
const router = trpc.router({ news: trpc.procedure.subscription(({ ctx }) => ctx.news()) });

function subscribeThrough(link: TRPCLink<typeof router>, heard: unknown[]): void {
  const subscription = createTRPCClient<typeof router>({ links: [link] }).news.subscribe(
    undefined,
    {
      onData: ({ news }) => heard.push(news),
      onError: (error) => heard.push(error),
      onStopped: () => heard.push("complete"),
    },
  );
  onTestFinished(() => subscription.unsubscribe());
}

const trpcWs: Library = {
  serve(server, release) {
    applyWSSHandler({ wss: new WebSocketServer({ server }), router, createContext: () => release });
  },
  subscribe(port, heard) {
    const client = createWSClient({ url: `ws://127.0.0.1:${port}` });
    onTestFinished(() => client.close());
    subscribeThrough(wsLink({ client }), heard);
  },
};

const trpcEvents: Library = {
  serve(server, release) {
    server.on("request", createHTTPHandler({ router, createContext: () => release }));
  },
  subscribe(port, heard) {
    subscribeThrough(httpSubscriptionLink({ url: `http://127.0.0.1:${port}`, EventSource }), heard);
  },
};

const droppedTrpcEvents: Library = {
  ...trpcEvents,
  serve(server, release) {
    server.on("request", (_, response) =>
      addAbortListener(release.closing, () => response.destroy()),
    );
    trpcEvents.serve(server, release);
  },
};

/** Starts a server that publishes its name whenever a client subscribes. */
async function deploy(library: Library, name: string, port: number) {
  const node = await createNode({
    network: name,
    listen: ["127.0.0.1:0"],
    mdns: false,
    log: silentLogger,
  });
  onTestFinished(() => node.close({ timeoutMs: 100 }));
  const server = createServer();
  library.serve(server, {
    closing: node.closing,
    async *news() {
      const subscription = await node.topics.subscribe(News, "all");
      await node.topics.publish(News, "all", name);
      for await (const { value } of subscription) yield { news: value };
    },
  });
  drainOnClose(node, server);
  await once(server.listen(port, "127.0.0.1"), "listening");
  return { node, port: (server.address() as AddressInfo).port };
}

test.each([
  ["graphql-ws, after the grace", graphqlWs, Number.POSITIVE_INFINITY],
  ["graphql-ws, at the deadline", graphqlWs, 0],
  ["tRPC over WebSockets, after the grace", trpcWs, Number.POSITIVE_INFINITY],
  ["tRPC over WebSockets, at the deadline", trpcWs, 100],
  ["tRPC over events, at the deadline", trpcEvents, 100],
  ["tRPC over events, by its route", droppedTrpcEvents, Number.POSITIVE_INFINITY],
])("a dropped client subscribes to the next release: %s", async (_, library, timeoutMs) => {
  const { node, port } = await deploy(library, "old", 0);
  const heard: unknown[] = [];
  library.subscribe(port, heard);
  await expect.poll(() => heard, { timeout: 30_000 }).toHaveLength(1);
  await node.close({ timeoutMs });
  await deploy(library, "new", port);
  await expect.poll(() => heard.length, { timeout: 30_000 }).toBeGreaterThan(1);
  expect(heard).toEqual(["old", "new"]);
});
