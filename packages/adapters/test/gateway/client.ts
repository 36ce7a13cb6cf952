import type { TestNode } from "mosaik/testing";
import { createGateway, type GatewayOptions } from "../../src/gateway/index.ts";

export const token = "0123456789abcdef";

/** A response with its parsed body. */
interface Answer {
  readonly status: number;
  readonly headers: Headers;
  // biome-ignore lint/suspicious/noExplicitAny: the tests state its shape
  readonly body: any;
}

interface Sent {
  readonly json?: unknown;
  readonly body?: string | ReadableStream;
  readonly headers?: Record<string, string>;
  readonly signal?: AbortSignal;
}

/** Creates a gateway and a client for it. A line is a method and a path, such as `GET /openapi.json`. */
export function connect(node: TestNode, options: Partial<GatewayOptions>) {
  const gateway = createGateway(node, { token, ...options });

  /** Sends a request without moving time. */
  const start = (line: string, { json, headers, ...rest }: Sent = {}): Promise<Response> => {
    const [method = "", path] = line.split(" ");
    const init = {
      method,
      headers: { authorization: `Bearer ${token}`, "content-type": "application/json", ...headers },
      ...(json !== undefined && { body: JSON.stringify(json) }),
      duplex: "half" as const,
      ...rest,
    };
    return gateway.fetch(new Request(`http://localhost${path}`, init));
  };

  const finish = async (started: Promise<Response>): Promise<Answer> => {
    const response = await node.advanceUntil(started);
    const text = await node.advanceUntil(response.text());
    const { status, headers } = response;
    const isJson = text !== "" && headers.get("content-type")?.includes("json");
    return { status, headers, body: isJson ? JSON.parse(text) : text };
  };

  return { gateway, start, finish, send: (line: string, sent?: Sent) => finish(start(line, sent)) };
}

/** Reads an event stream until the text that has newly arrived matches. */
export async function follow(node: TestNode, started: Promise<Response>) {
  const { body, status } = await node.advanceUntil(started);
  if (status !== 200 || body === null) throw new Error(`expected an event stream, got ${status}`);
  const reader = body.getReader();
  const until = async (pattern: RegExp): Promise<string> => {
    let text = "";
    while (!pattern.test(text)) {
      const { value } = await node.advanceUntil(reader.read(), { withinMs: 60_000 });
      if (value === undefined)
        throw new Error(`the stream has ended after ${JSON.stringify(text)}`);
      text += new TextDecoder().decode(value);
    }
    return text;
  };
  await node.advance(1_000);
  return { until, cancel: () => reader.cancel() };
}
