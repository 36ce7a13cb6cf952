import { type Codec, type PeerId, superjsonCodec } from "@mosaik/primitives";
import { World } from "@mosaik/testing";
import { describe, expect, it } from "vitest";
import { defineRawMachine } from "../machine/raw-machine.ts";
import { Replica } from "../replica/replica.ts";
import { type ClientSession, ClientSessions } from "./client-sessions.ts";

const { "~raw": Texts } = defineRawMachine("texts", {
  commandCodec: superjsonCodec,
  resultCodec: superjsonCodec as Codec<void>,
  create: () => {
    let texts = "";
    return {
      apply: (text: string) => {
        texts += text;
        if (text === "large") return "x".repeat(300_000) as never; // the other tests need no results
        return undefined;
      },
      query: (_: "all") => texts,
      snapshot: () => [],
      restore: () => {},
    };
  },
});

/** A state of the group, and the log that led there. */
class State {
  readonly replica = new Replica(Texts, () => {});

  append(data: Uint8Array) {
    const index = this.replica.position + 1;
    return this.replica.apply({ index, term: 1, kind: "command", data, configuration: undefined });
  }

  get texts(): string {
    return this.replica.query("all");
  }
}

/** A client; a test decides when its commands arrive in which log. */
class Client {
  readonly sessions: ClientSessions<void>;
  readonly #session: ClientSession<void>;
  readonly failures: unknown[] = [];
  #sent: Uint8Array | undefined;

  constructor(peerByte = "11") {
    const world = new World({ seed: 1 });
    this.sessions = new ClientSessions({
      clock: world.clock(),
      random: world.random("client"),
      peer: peerByte.repeat(32) as PeerId,
      timeoutMs: 1_000,
      retryMs: 100,
      recordDuration: () => {},
    });
    this.#session = this.sessions.open();
  }

  /** Continues with a state, as after its member was replaced. */
  moveTo({ replica }: State): void {
    this.sessions.abandon();
    this.sessions.connect({
      replica,
      position: () => replica.position,
      isOpen: () => true,
      submit: ([entry]) => {
        this.#sent = entry;
      },
    });
    this.sessions.resume();
  }

  /** Sends a command, and returns the log entry that the leader gets. */
  send(text: string, signal?: AbortSignal): Uint8Array {
    this.add(text, signal);
    return this.resend();
  }

  add(text: string, signal?: AbortSignal): void {
    const ignore = (): void => {};
    const failed = (error: unknown): void => void this.failures.push(error);
    const callbacks = { accepted: ignore, applied: ignore, failed };
    this.#session.send([Texts.command.codec.encode(text)], callbacks, signal);
  }

  /** Sends the pending commands to a new leader, and returns the first log entry. */
  resend(): Uint8Array {
    this.sessions.routeChanged();
    if (this.#sent === undefined) throw new Error("nothing was sent");
    return this.#sent;
  }
}

it("a command stays pending if another session's command with the same number takes its position", () => {
  const [state, client] = [new State(), new Client()];
  client.moveTo(state);
  client.send("overwritten");
  const other = new Client("22");
  other.moveTo(state);
  const applied = state.append(other.send("other"));
  if (applied) client.sessions.applied(applied);
  client.sessions.abandon(); // It fails only the commands that are still pending.
  expect([state.texts, client.failures]).toMatchObject(["other", [{ code: "UNKNOWN_OUTCOME" }]]);
});

describe("a command whose answer was lost", () => {
  function applyUnanswered() {
    const [state, client] = [new State(), new Client()];
    client.moveTo(state);
    const entry = client.send("once").slice();
    return { state, client, entry, applied: state.append(entry) };
  }

  it("is sent again unchanged, applied once, and answered from memory", () => {
    const { state, client, entry } = applyUnanswered();
    expect(client.resend()).toEqual(entry);
    const repeated = state.append(entry);
    if (repeated) client.sessions.applied(repeated);
    client.sessions.abandon(); // It would fail the command if that were still pending.
    expect([state.texts, client.failures]).toEqual(["once", []]);
  });

  it("has an unknown outcome if the group has forgotten its session", () => {
    const { client, applied } = applyUnanswered();
    if (applied) client.sessions.applied({ ...applied, verdict: "stale", outcomes: [] });
    expect(client.failures).toMatchObject([{ code: "UNKNOWN_OUTCOME" }]);
  });
});

it.each([
  ["is applied if it arrives before its empty repetition", ["sent", "repeated"], "aborted"],
  ["is not applied after its empty repetition", ["repeated", "sent"], ""],
] as const)("a command that was aborted after it was sent %s", (_, order, texts) => {
  const [state, client, stop] = [new State(), new Client(), new AbortController()];
  client.moveTo(state);
  const sent = client.send("aborted", stop.signal);
  stop.abort();
  const entries = { sent, repeated: client.resend() };
  for (const name of order) state.append(entries[name]);
  expect(state.texts).toBe(texts);
});

it("a result that is too large to remember does not fail the other calls of its entry", () => {
  const [state, client] = [new State(), new Client()];
  client.moveTo(state);
  for (const text of ["small", "large", "small"]) client.add(text);
  state.append(client.resend());
  client.sessions.restored();
  client.sessions.abandon(); // It would fail any call that were still pending.
  expect(client.failures).toMatchObject([{ code: "UNKNOWN_OUTCOME" }]);
});

describe("a client whose member is replaced", () => {
  it.each([
    ["before the next one is applied", ["early", "next"], "early next "],
    ["never, if it arrives later", ["next", "early"], "next "],
  ])("has a command without a known outcome applied %s", (_, order, texts) => {
    const state = new State();
    const client = new Client();
    client.moveTo(state);
    const entries = new Map([["early", client.send("early ")]]);
    client.moveTo(state);
    entries.set("next", client.send("next "));
    for (const name of order) state.append(entries.get(name) ?? new Uint8Array());
    expect(state.texts).toBe(texts);
  });

  it("loses no confirmed command that others propose again in another instance", () => {
    const [former, other] = [new State(), new State()];
    const client = new Client();
    client.moveTo(former);
    const confirmed = client.send("confirmed ");
    const applied = former.append(confirmed);
    if (applied) client.sessions.applied(applied);
    client.moveTo(other);
    other.append(client.send("next "));
    other.append(confirmed);
    expect(other.texts).toBe("next confirmed ");
  });
});
