import {
  cborCodec,
  EventStream,
  MosaikError,
  type PeerId,
  type Schema,
  validate,
} from "@mosaik/primitives";
import type { Action, DiagnosticEvent, MissedEvents, Section } from "@mosaik/transport/advanced";
import type {
  InspectorAnswer,
  InspectorRequest,
  NodeNews,
  OpenedInspection,
} from "../../../../packages/cli/src/inspector/wire.ts";
import { inspectorLimits } from "./config.ts";

export type { NodeNews };

/** A request before it gets its id. */
type NewRequest = InspectorRequest extends infer Each
  ? Each extends InspectorRequest
    ? Omit<Each, "id">
    : never
  : never;

type Waiting = { readonly signal?: AbortSignal };

/** The diagnostics of one node, through the server. The methods are those of `DiagnosticsClient`. */
export interface Inspection {
  readonly peer: PeerId;
  /** True if the server's node is an operator of this node. */
  readonly mayAct: boolean;
  readonly sections: ReadonlySet<string>;
  readonly actions: ReadonlySet<string>;
  read<Value>(section: Section<Value>, options: Waiting): Promise<Value>;
  follow<Value, Query>(
    section: Section<Value, Query>,
    options: Waiting & { readonly query?: Query; readonly everyMs: number },
  ): AsyncIterable<Value>;
  events(
    options: Waiting & { readonly after: number },
  ): AsyncIterable<DiagnosticEvent | MissedEvents>;
  act<Input, Output>(action: Action<Input, Output>, input: Input): Promise<Output>;
  close(): void;
}

/** One WebSocket to the server that served this page. A new link is needed after it has closed. */
export class ServerLink {
  readonly #socket: WebSocket;
  readonly #requests = new Map<number, (answer: InspectorAnswer) => void>();
  readonly #watchdog: ReturnType<typeof setInterval>;
  readonly #closed: (reason: string) => void;
  #nextId = 1;
  #isClosed = false;

  /** @param closed - Called once, with the reason that the server gave, if any. */
  constructor(hear: (news: NodeNews) => void, closed: (reason: string) => void) {
    this.#closed = closed;
    this.#socket = new WebSocket(new URL("socket", location.href.replace(/^http/, "ws")));
    this.#socket.binaryType = "arraybuffer";
    // Ticks are counted instead of time, so that a tab that was frozen does not blame the server.
    let silentSeconds = 0;
    this.#watchdog = setInterval(() => {
      if (++silentSeconds > inspectorLimits.silentSecondsMax) this.close();
    }, 1_000);
    this.#socket.onclose = ({ reason }) => this.close(reason);
    this.#socket.onmessage = ({ data }: MessageEvent<ArrayBuffer>) => {
      silentSeconds = 0;
      const decoded = cborCodec.decode(new Uint8Array(data));
      if (!decoded.ok) return this.close(decoded.error.message);
      const message = decoded.value as NodeNews | InspectorAnswer; // The server and the page are one release.
      if ("id" in message) this.#requests.get(message.id)?.(message);
      else hear(message);
    };
  }

  /** Opens the diagnostics of a node. `signal` only limits the wait for that. */
  async inspect(peer: PeerId, { signal }: Waiting): Promise<Inspection> {
    const inspection = this.#nextId++;
    // This request is not iterated to its end, because it keeps the inspection open.
    const opening = this.#ask({ kind: "open", peer }, signal, inspection);
    const { mayAct, sections, actions } = (await opening.next()).value as OpenedInspection;
    const ask = this.#ask.bind(this);
    return {
      peer,
      mayAct,
      sections: new Set(sections),
      actions: new Set(actions),
      read: ({ name, version, value }, { signal }) =>
        only(value, ask({ kind: "read", inspection, name, version }, signal)),
      async *follow({ name, version, value }, { query, everyMs, signal }) {
        const request = { kind: "follow", inspection, name, version, query, everyMs } as const;
        for await (const each of ask(request, signal)) yield checked(value, each);
      },
      events: ({ after, signal }) =>
        // The server's diagnostics client has validated them.
        ask({ kind: "events", inspection, after }, signal) as AsyncIterable<DiagnosticEvent>,
      act: ({ name, version, output }, input) =>
        only(output, ask({ kind: "act", inspection, name, version, input }, undefined)),
      close: () => void opening.return(),
    };
  }

  /** Closes the socket, and fails all open requests. Calling it again does no harm. */
  close(reason = ""): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    clearInterval(this.#watchdog);
    this.#socket.onmessage = null;
    this.#socket.close();
    this.#closed(reason);
    for (const [id, answer] of this.#requests) {
      const message = "this page lost its server before the answer arrived";
      answer({ kind: "failed", id, code: "UNKNOWN_OUTCOME", message });
    }
  }

  /** Sends a request, and yields the values of its answer. The request is stopped when the iteration ends. */
  async *#ask(
    request: NewRequest,
    signal: AbortSignal | undefined,
    id = this.#nextId++,
  ): AsyncGenerator<unknown, void> {
    signal?.throwIfAborted();
    if (this.#isClosed) throw new MosaikError("UNAVAILABLE", "this page has lost its server");
    const bytes = cborCodec.encode({ ...request, id });
    // Each message is a task of its own, so an answer is consumed before the next one arrives.
    const answers = new EventStream<InspectorAnswer>({
      backlogMax: 64,
      lagged: () => ({ kind: "failed", id, code: "INTERNAL", message: "the page fell behind" }),
      signal,
    });
    this.#requests.set(id, (answer) => answers.push(answer));
    this.#socket.send(Uint8Array.from(bytes));
    try {
      for await (const answer of answers) {
        if (answer.kind === "end") return;
        if (answer.kind === "failed") throw new MosaikError(answer.code, answer.message);
        yield answer.value;
      }
      signal?.throwIfAborted();
    } finally {
      this.#requests.delete(id);
      const stop = cborCodec.encode({ kind: "stop", id } satisfies InspectorRequest);
      if (!this.#isClosed) this.#socket.send(Uint8Array.from(stop));
    }
  }
}

/** The value of an answer that has only one. */
async function only<Value>(schema: Schema<Value>, values: AsyncIterable<unknown>): Promise<Value> {
  for await (const value of values) return checked(schema, value);
  throw new MosaikError("UNREADABLE_VALUE", "the answer has no value");
}

function checked<Value>(schema: Schema<Value>, value: unknown): Value {
  const result = validate(schema, value);
  if (result.ok) return result.value;
  const message = "the answer does not match the schema of its section";
  throw new MosaikError("UNREADABLE_VALUE", message, { cause: result.error });
}
