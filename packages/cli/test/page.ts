import { superjsonCodec } from "@mosaik/primitives";
import { encodeUtf8, superjsonText } from "@mosaik/primitives/internal";
import type { CallAnswer, FeedMessage, FeedRequest } from "../src/inspector/wire.ts";

/** A client that talks to the inspector's server as its page does. */
export interface TestPage {
  /** Calls a procedure, and returns its answer with the HTTP status. */
  call(name: string, input: unknown): Promise<CallAnswer & { readonly status: number }>;
  /** Opens a feed. It fails if the server refuses that. */
  feed(known?: FeedRequest): Promise<TestFeed>;
}

/** An open feed. */
interface TestFeed extends Disposable {
  readonly headers: Headers;
  /** All messages that have been read so far. */
  readonly heard: readonly FeedMessage[];
  /** Reads on until a message matches, and returns it. Returns `undefined` if the feed ends first. */
  until(matches: (message: FeedMessage) => boolean): Promise<FeedMessage | undefined>;
}

/** Acts as the page at `url`, which ends with a slash. */
export function pageAt(url: string, headers: Record<string, string> = {}): TestPage {
  const post = (name: string, input: unknown, signal: AbortSignal | null = null) =>
    fetch(`${url}api/${name}`, {
      method: "POST",
      headers: { "content-type": "application/json", origin: new URL(url).origin, ...headers },
      body: superjsonText(input),
      signal,
    });
  return {
    async call(name, input) {
      const response = await post(name, input);
      return { status: response.status, ...(parse(await response.text()) as CallAnswer) };
    },
    async feed(known = { peers: [], lastEvents: [] }) {
      const stop = new AbortController();
      const response = await post("feed", known, stop.signal);
      if (!response.ok || response.body === null) throw new Error(`status ${response.status}`);
      const messages = messagesOf(response.body);
      const heard: FeedMessage[] = [];
      return {
        headers: response.headers,
        heard,
        async until(matches) {
          while (!heard.some(matches)) {
            const next = await messages.next();
            if (next.done) return undefined;
            heard.push(next.value);
          }
          return heard.find(matches);
        },
        [Symbol.dispose]: () => stop.abort(),
      };
    },
  };
}

async function* messagesOf(body: ReadableStream<Uint8Array>): AsyncGenerator<FeedMessage, void> {
  const decoder = new TextDecoder();
  let rest = "";
  for await (const chunk of body) {
    const lines = (rest + decoder.decode(chunk, { stream: true })).split("\n");
    rest = lines.pop() ?? "";
    for (const line of lines)
      if (line.startsWith("data: ")) yield parse(line.slice(6)) as FeedMessage;
  }
}

function parse(text: string): unknown {
  const decoded = superjsonCodec.decode(encodeUtf8(text));
  if (decoded.ok) return decoded.value;
  throw new Error(`not an answer of the inspector: ${text}`);
}
