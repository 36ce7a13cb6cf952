import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { json } from "node:stream/consumers";
import { expect, onTestFinished, test } from "vitest";
import { outline } from "./outline.ts";

interface Resource {
  readonly attributes: readonly { key: string; value: { stringValue?: string } }[];
}
interface OtlpSpan {
  readonly traceId: string;
  readonly spanId: string;
  readonly parentSpanId?: string;
  readonly name: string;
  readonly kind: number;
  readonly status: { code?: number };
}
interface OtlpTraces {
  readonly resourceSpans: readonly {
    resource: Resource;
    scopeSpans: readonly { spans: readonly OtlpSpan[] }[];
  }[];
}
interface OtlpMetrics {
  readonly resourceMetrics: readonly {
    resource: Resource;
    scopeMetrics: readonly { metrics: readonly { name: string; unit: string }[] }[];
  }[];
}

const serviceOf = ({ attributes }: Resource) =>
  attributes.find(({ key }) => key === "service.name")?.value.stringValue;
const kinds = ["", "internal", "server", "client", "producer", "consumer"];

/** Starts a collector for OTLP over HTTP with JSON. */
async function startCollector() {
  const spans: (OtlpSpan & { service: string | undefined })[] = [];
  const metrics: string[] = [];
  const server = createServer(async (request, response) => {
    const { resourceSpans = [], resourceMetrics = [] } = (await json(request)) as Partial<
      OtlpTraces & OtlpMetrics
    >;
    for (const { resource, scopeSpans } of resourceSpans) {
      spans.push(
        ...scopeSpans
          .flatMap((scope) => scope.spans)
          .map((span) => ({ ...span, service: serviceOf(resource) })),
      );
    }
    for (const { resource, scopeMetrics } of resourceMetrics) {
      metrics.push(
        ...scopeMetrics
          .flatMap((scope) => scope.metrics)
          .map(({ name, unit }) => `${serviceOf(resource)}: ${name} ${unit}`),
      );
    }
    response.setHeader("content-type", "application/json").end("{}");
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  return { spans, metrics, url: `http://127.0.0.1:${(server.address() as AddressInfo).port}` };
}

test("one trace has the spans of three processes, from an HTTP request to a stream item", async () => {
  const collector = await startCollector();
  const children: ChildProcess[] = [];
  const start = async (role: string, ...seeds: string[]): Promise<string> => {
    const child = fork(new URL("./shop.ts", import.meta.url), [role, ...seeds], {
      execArgv: ["--conditions=mosaik-source"],
      env: {
        ...process.env,
        DEBUG: "-mosaik:*",
        OTEL_SERVICE_NAME: role,
        OTEL_EXPORTER_OTLP_ENDPOINT: collector.url,
        OTEL_EXPORTER_OTLP_PROTOCOL: "http/json",
        OTEL_METRICS_EXPORTER: "otlp",
        OTEL_LOGS_EXPORTER: "none",
      },
    });
    children.push(child);
    onTestFinished(() => void child.kill("SIGKILL"));
    const [answer] = await once(child, "message");
    return answer;
  };
  const invite = await start("orders");
  const [url] = await Promise.all([start("api", invite), start("worker", invite)]);

  const [traceId, browser] = ["ab".repeat(16), "cd".repeat(8)];
  const response = await fetch(url, {
    method: "POST",
    headers: { traceparent: `00-${traceId}-${browser}-01` },
  });
  expect(await response.text()).toBe("paid order-1");
  for (const child of children.toReversed()) {
    child.send("stop");
    await once(child, "exit");
  }

  expect(new Set(collector.spans.map((span) => span.traceId))).toEqual(new Set([traceId]));
  const spans = collector.spans.map(({ spanId, parentSpanId, name, kind, status, service }) => ({
    id: spanId,
    parent: parentSpanId === browser ? undefined : parentSpanId,
    label: `${name} (${kinds[kind]} in ${service}${status.code === 2 ? ", failed" : ""})`,
  }));
  expect(outline(spans)).toEqual([
    "POST (server in api)",
    "  place-order (client in api)",
    "    place-order (server in orders)",
    "      add payments (producer in orders)",
    "        process payments (consumer in worker, failed)",
    "        process payments (consumer in worker)",
    "          transaction (client in worker)",
    "          send paid (producer in worker)",
    "            receive paid (client in api)",
    "            process paid (consumer in api)",
  ]);
  expect(collector.metrics).toEqual(
    expect.arrayContaining([
      "api: mosaik_function_call_seconds s",
      "orders: mosaik_function_served_seconds s",
      "worker: mosaik_queue_failures_total {runs}",
    ]),
  );
}, 60_000);
