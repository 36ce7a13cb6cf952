import {
  type ChangeStream,
  type Clock,
  type ErrorCode,
  type ErrorDetail,
  isMosaikError,
  MosaikError,
  type PeerId,
  WatchSource,
} from "@mosaik/primitives";
import {
  changeStream,
  checkOptions,
  clampedDate,
  EventStream,
  type OptionNames,
  onAbort,
  readValue,
  waitOptions,
} from "@mosaik/primitives/internal";
import { diagnosticsLimits } from "../config.ts";
import type { CloseReason } from "../protocol.ts";
import type { ServiceContext } from "../service.ts";
import { type DiagnosticsKeys, enterWith } from "./access.ts";
import { applyDelta, leastBytesOf, type Plain } from "./delta.ts";
import type { Action, DiagnosticEvent, MissedEvents, Section, Transfer } from "./diagnostics.ts";
import { routeFrames, TransferStream } from "./transfer.ts";
import type { DiagnosticsLink, DiagnosticsMessage, failures } from "./wire.ts";

/**
 * Options of {@link DiagnosticsClient.read}: the query for the section, and a signal that cancels
 * the wait.
 */
export interface ReadSectionOptions<Query> {
  readonly query?: Query;
  readonly signal?: AbortSignal;
}

const readNames: OptionNames<ReadSectionOptions<unknown>> = { query: true, signal: true };

/** Decides how much of a node's reports a tool gets to see. */
interface ReportFilter {
  readonly hiddenSections: readonly string[];
  /** Gets each value of a section before it is validated. Its errors reach the reader. */
  section(name: string, value: unknown): unknown;
  /** Returns `undefined` to drop the event. */
  event(event: DiagnosticEvent): DiagnosticEvent | undefined;
}

/** A request that waits for answers. */
interface PendingDiagnosticsRequest {
  readonly stream?: TransferStream;
  message(message: DiagnosticsMessage): void;
  ended(error: MosaikError): void;
}

/** The client's end of a transfer. Disposing of it stops the transfer. */
export interface OpenTransfer<Output> extends Disposable {
  /** Its calls throw the errors of {@link DiagnosticsClient.read}. */
  readonly stream: TransferStream;
  /** Waits for the node's answer, and throws like {@link DiagnosticsClient.act}. The signal no longer counts. */
  result(): Promise<Output>;
}

type PendingRequests = Map<number, PendingDiagnosticsRequest>;

/**
 * Opens the client's side of a diagnostics link.
 *
 * @throws `NOT_ALLOWED` or `UNAVAILABLE`.
 */
export function connectClient(
  link: DiagnosticsLink,
  { networkId: network, peer, random, clock }: ServiceContext,
  keys: DiagnosticsKeys,
  to?: PeerId,
): Promise<DiagnosticsClient> {
  const nonce = random.bytes(32);
  const pending: PendingRequests = new Map();
  return new Promise((resolve, reject) => {
    let isOpen = false;
    link.listen({
      message(message) {
        if (isOpen && "id" in message) pending.get(message.id)?.message(message);
        else if (!isOpen && message.kind === "challenge") {
          const challenge = {
            scope: [network],
            dialler: peer,
            acceptor: link.peer,
            diallerNonce: nonce,
            acceptorNonce: message.nonce,
          };
          link.send(enterWith(keys, challenge));
        } else if (!isOpen && message.kind === "welcome") {
          isOpen = true;
          resolve(new DiagnosticsClient(link, message, pending, clock, to));
        } else link.close("protocol-violation");
      },
      data: (frames) => routeFrames(link, frames, (id) => pending.get(id)?.stream),
      closed(reason) {
        const requests = [...pending.values()];
        pending.clear();
        for (const request of requests) request.ended(endedBy(reason));
        reject(endedBy(reason)); // without effect once the client is open
      },
    });
    link.send({ kind: "hello", nonce, ...(to && { to }) });
  });
}

/**
 * A connection to the diagnostics of a node. Use it to read the node's sections and events, and to
 * run its actions. `node.diagnostics.inspect()` creates it.
 */
export class DiagnosticsClient implements AsyncDisposable {
  /** The node that is inspected. */
  readonly peer: PeerId;
  /**
   * True if this node could run actions when it connected: with the grant `operate:node`, with a secret that is the
   * other node's only key, or as the user of a node without any protection. The other node checks each action again.
   */
  readonly mayAct: boolean;
  /** False if the other node has let this node in without any key, so that tools must not show the application's data. */
  readonly mayReadData: boolean;
  /**
   * What this node could do, when it connected, with the things that the key of a group or the rules of a stream
   * protect. It is `undefined` if the connection is forwarded.
   */
  readonly "~restricted": { readonly mayAct: boolean; readonly mayRead: boolean } | undefined;
  /** The versions of the node's sections, by name. A section is removed when reading it shows that the node has withdrawn it. */
  readonly sections: ReadonlyMap<string, number>;
  /** The versions of the node's actions, by name. */
  readonly actions: ReadonlyMap<string, number>;
  /** @internal The clock of the inspecting node. */
  readonly clock: Clock;
  readonly #link: DiagnosticsLink;
  readonly #pending: PendingRequests;
  readonly #sections: Map<string, number>;
  #filter: ReportFilter | undefined;
  #nextId = 1;

  /** @internal Made by `DiagnosticsService.inspect`. */
  constructor(
    link: DiagnosticsLink,
    welcome: Extract<DiagnosticsMessage, { kind: "welcome" }>,
    pending: PendingRequests,
    clock: Clock,
    peer: PeerId = link.peer,
  ) {
    this.clock = clock;
    this.peer = peer;
    this.#link = link;
    this.#pending = pending;
    // A forwarder could have written the welcome itself.
    this.mayAct = welcome.mayAct && peer === link.peer;
    this.mayReadData = welcome.mayReadData;
    const { mayActOnRestricted: mayAct, mayReadRestricted: mayRead } = welcome;
    this["~restricted"] = peer === link.peer ? { mayAct, mayRead } : undefined;
    this.#sections = new Map(welcome.sections.map(({ name, version }) => [name, version]));
    this.sections = this.#sections;
    this.actions = new Map(welcome.actions.map(({ name, version }) => [name, version]));
  }

  /** @internal Passes all later reports through a filter. */
  restrict(filter: ReportFilter): void {
    this.#filter = filter;
    for (const name of filter.hiddenSections) this.#sections.delete(name);
  }

  /** True once the connection has ended. */
  get closed(): boolean {
    return this.#link.closed;
  }

  /**
   * Reads the current value of a section. To protect itself, the node may repeat its last answer if
   * the section is asynchronous, has just failed, or has used up its budget. That is 1% of the
   * node's time, with bursts of 100 ms.
   *
   * @throws `NOT_ALLOWED` if the section has application data for which this node has no grant.
   * @throws `UNSUPPORTED` if the node does not have the section, and `HANDLER_FAILED` if it fails
   * to compute it.
   * @throws `INVALID_VALUE` if the query does not match its schema, and `UNREADABLE_VALUE` if the
   * answer does not.
   * @throws `UNAVAILABLE` if the connection ends, or the reason of `signal` if it aborts.
   */
  async read<Value, Query>(
    { name, version, value }: Section<Value, Query>,
    options: ReadSectionOptions<Query> = {},
  ): Promise<Value> {
    checkOptions("read()", options, readNames);
    const { query, signal } = options;
    const asked = { name, version, query: query as Plain }; // the encoder refuses what is not
    try {
      const answer = await this.#request((id) => ({ kind: "read", id, ...asked }), signal);
      return checked(value, this.#filtered(name, answer));
    } catch (error) {
      this.#forgetIfWithdrawn(asked, error);
      throw error;
    }
  }

  /** A closing node withdraws the sections of each service that has closed, although its welcome has named them. */
  #forgetIfWithdrawn({ name, version }: { name: string; version: number }, error: unknown): void {
    if (isMosaikError(error, "UNSUPPORTED") && this.#sections.get(name) === version)
      this.#sections.delete(name);
  }

  /**
   * Runs an action on the node.
   *
   * @throws `NOT_ALLOWED` if this node lacks the grant `operate:node`.
   * @throws `UNKNOWN_OUTCOME` if the connection ends after the request was sent, so the action may
   * have run.
   * @throws `INCOMPATIBLE` if the action fails with that code.
   * @throws The other errors of {@link read}.
   */
  async act<Input, Output>(
    { name, version, output }: Action<Input, Output>,
    input: Input,
    options: { readonly signal?: AbortSignal } = {},
  ): Promise<Output> {
    checkOptions("act()", options, waitOptions);
    const { signal } = options;
    const asked = { name, version, input: input as Plain }; // the encoder refuses what is not
    const answer = await this.#request(
      (id) => ({ kind: "act", id, ...asked }),
      signal,
      unconfirmed,
    );
    return checked(output, answer);
  }

  /** @internal Starts a transfer on the node. */
  transfer<Input, Output>(
    { name, version, output }: Transfer<Input, Output>,
    input: Input,
    signal: AbortSignal | undefined,
  ): OpenTransfer<Output> {
    signal?.throwIfAborted();
    const id = this.#nextId++;
    this.#send({ kind: "transfer", id, name, version, input: input as Plain }); // as in `act`
    const stream = new TransferStream(this.#link, id, this.clock);
    const answer = Promise.withResolvers<Plain>();
    answer.promise.catch(() => {}); // the stream throws it too
    const fail = (error: unknown, outcome: unknown = error): void => {
      this.#stop(id);
      stream.abort(error);
      answer.reject(outcome);
    };
    this.#pending.set(id, {
      stream,
      message: (message) => {
        if (message.kind === "credit") return stream.credited(message.cost);
        if (message.kind !== "value") return fail(failureOf(message));
        this.#pending.delete(id);
        stream.ended();
        answer.resolve(message.value);
      },
      ended: (error) => fail(error, unconfirmed(error)),
    });
    const aborting = onAbort(signal, fail);
    return {
      stream,
      async result() {
        aborting[Symbol.dispose]();
        return checked(output, await answer.promise);
      },
      [Symbol.dispose]: () => {
        aborting[Symbol.dispose]();
        this.#stop(id);
      },
    };
  }

  /**
   * Iterates over the current value of a section and its later values. It yields at most one value
   * every `everyMs` milliseconds (default and minimum: 100), and fewer if the section is expensive.
   * A slow reader gets the latest value. Only the differences are sent over the network. The loop
   * ends without an error when `signal` aborts.
   *
   * @throws The errors of {@link read}, and `TOO_LARGE` if the value grows too large to be read at once.
   */
  follow<Value, Query>(
    section: Section<Value, Query>,
    options: ReadSectionOptions<Query> & { readonly everyMs?: number } = {},
  ): ChangeStream<Value> {
    checkOptions("follow()", options, { ...readNames, everyMs: true });
    const { query, signal, everyMs = diagnosticsLimits.freshMs } = options;
    return changeStream((ended) => this.#follow(section, query, everyMs, ended), signal);
  }

  async *#follow<Value, Query>(
    { name, version, value: schema }: Section<Value, Query>,
    query: unknown,
    everyMs: number,
    signal: AbortSignal,
  ): AsyncGenerator<Value> {
    const latest = new WatchSource<{ readonly value: Plain } | undefined>(undefined);
    let failure: MosaikError | undefined;
    let unmeasuredBytes = 0;
    const id = this.#listen({
      message(message) {
        if (failure !== undefined) return;
        const next =
          message.kind === "value"
            ? { value: message.value }
            : message.kind === "delta" && latest.value
              ? applyDelta(latest.value.value, message.delta)
              : undefined;
        if (next === undefined) failure = failureOf(message);
        // Differences could let the value grow for ever. It is measured only after so many that this costs little.
        if (message.kind === "delta") unmeasuredBytes += leastBytesOf(message.delta);
        if (unmeasuredBytes > diagnosticsLimits.messageBytesMax) {
          unmeasuredBytes = 0;
          if (leastBytesOf(next?.value) > diagnosticsLimits.messageBytesMax)
            failure = new MosaikError("TOO_LARGE", `the section "${name}" has outgrown a message`);
        }
        if (failure === undefined) latest.set(next);
        else latest.close();
      },
      ended(error) {
        failure = error;
        latest.close();
      },
    });
    const request = { kind: "follow", id, name, version, everyMs } as const;
    try {
      this.#send({ ...request, query: query as Plain }); // the encoder refuses what is not
      for await (const now of latest.changes({ signal })) {
        if (now !== undefined) yield checked(schema, this.#filtered(name, now.value));
      }
      this.#forgetIfWithdrawn(request, failure);
      if (failure !== undefined) throw failure;
    } finally {
      this.#stop(id);
    }
  }

  /**
   * Iterates over the node's events whose `sequence` is greater than `after`, until the connection
   * ends. By default it starts with the oldest event that the node still has. A `missed` event says
   * how many events were dropped in between.
   */
  events(
    options: { readonly after?: number; readonly signal?: AbortSignal } = {},
  ): AsyncIterable<DiagnosticEvent | MissedEvents> {
    checkOptions("events()", options, { after: true, signal: true });
    const { after = 0, signal } = options;
    // The stream needs the id first, because it ends at once if the signal has already aborted.
    const id = this.#nextId++;
    const stream = new EventStream<DiagnosticEvent | MissedEvents>({
      backlogMax: diagnosticsLimits.eventsMax,
      lagged: (count) => ({ kind: "missed", count }),
      onEnd: () => this.#stop(id),
      signal,
    });
    if (this.closed) stream.end();
    if (stream.ended) return stream;
    this.#pending.set(id, {
      message: (message) => {
        if (message.kind !== "happened") return stream.end();
        if (message.missed > 0) stream.push({ kind: "missed", count: message.missed });
        for (const sent of message.events) {
          const event = { kind: "event", ...sent, at: clampedDate(sent.at) } as const;
          const kept = this.#filter ? this.#filter.event(event) : event;
          if (kept !== undefined) stream.push(kept);
        }
      },
      ended: () => stream.end(),
    });
    this.#send({ kind: "events", id, after });
    return stream;
  }

  /** Ends the connection. Calling it again does nothing. */
  close(): void {
    this.#link.close("done");
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.close();
  }

  #filtered(name: string, value: Plain): unknown {
    return this.#filter ? this.#filter.section(name, value) : value;
  }

  #request(
    request: (id: number) => DiagnosticsMessage,
    signal: AbortSignal | undefined,
    whenEnded: (error: MosaikError) => MosaikError = (error) => error,
  ): Promise<Plain> {
    return new Promise((resolve, reject) => {
      if (signal?.aborted) return reject(signal.reason);
      const settle = (outcome: () => void): void => {
        this.#pending.delete(id);
        aborting[Symbol.dispose]();
        outcome();
      };
      const id = this.#listen({
        message(message) {
          if (message.kind === "value") settle(() => resolve(message.value));
          else settle(() => reject(failureOf(message)));
        },
        ended: (error) => settle(() => reject(whenEnded(error))),
      });
      const aborting = onAbort(signal, (reason) => {
        this.#stop(id);
        reject(reason);
      });
      try {
        this.#send(request(id));
      } catch (error) {
        settle(() => reject(error));
      }
    });
  }

  #listen(request: PendingDiagnosticsRequest): number {
    const id = this.#nextId++;
    this.#pending.set(id, request);
    return id;
  }

  #stop(id: number): void {
    if (this.#pending.delete(id) && !this.closed) this.#link.send({ kind: "stop", id });
  }

  #send(message: DiagnosticsMessage): void {
    if (this.closed)
      throw new MosaikError(
        "UNAVAILABLE",
        "the connection to the diagnostics of the node has ended",
        { detail: "connection-lost" },
      );
    this.#link.send(message);
  }
}

const errorKinds: Readonly<Record<(typeof failures)[number], readonly [ErrorCode, ErrorDetail?]>> =
  {
    unknown: ["UNSUPPORTED", "section"],
    refused: ["NOT_ALLOWED", "diagnostics-grant"],
    malformed: ["INVALID_VALUE"],
    failed: ["HANDLER_FAILED"],
    "too-large": ["TOO_LARGE"],
    busy: ["OVERLOADED"],
    incompatible: ["INCOMPATIBLE"],
  };

function failureOf(message: DiagnosticsMessage): MosaikError {
  if (message.kind !== "failed") {
    return new MosaikError("UNREADABLE_VALUE", "the answer does not fit the request");
  }
  const { why, text } = message;
  const [code, detail] = errorKinds[why];
  return new MosaikError(code, text, { detail });
}

function endedBy(reason: CloseReason): MosaikError {
  if (reason.name === "refused")
    return new MosaikError("NOT_ALLOWED", reason.text, { detail: "diagnostics-key" });
  if (reason.name === "unserved")
    return new MosaikError("UNSUPPORTED", "the node has no diagnostics service", {
      detail: "protocol",
    });
  const message = "the connection to the diagnostics of the node has ended";
  return new MosaikError("UNAVAILABLE", message, { detail: "connection-lost", data: { reason } });
}

/** The error of an action whose connection ended before the answer came: the node may have run it. */
function unconfirmed(cause: MosaikError): MosaikError {
  if (cause.code !== "UNAVAILABLE") return cause;
  const message = `${cause.message}; the action may or may not have run`;
  return new MosaikError("UNKNOWN_OUTCOME", message, { cause });
}

function checked<Value>(schema: Section<Value>["value"], answer: unknown): Value {
  const fitted = readValue(schema, answer);
  if (fitted.ok) return fitted.value;
  const message = "the answer does not fit its section";
  throw new MosaikError("UNREADABLE_VALUE", message, { cause: fitted.error });
}
