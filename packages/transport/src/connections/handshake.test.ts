import { encodeId, networkId, type PeerId, peerId } from "@mosaik/primitives";
import { deriveKey, encodeUtf8 } from "@mosaik/primitives/internal";
import fc from "fast-check";
import { describe, expect, inject, it } from "vitest";
import { type ControlMessage, ControlProtocol } from "./control-protocol.ts";
import { Handshake, type HandshakeInit } from "./handshake.ts";

const alice = peerId(new Uint8Array(32).fill(1));
const bob = peerId(new Uint8Array(32).fill(2));
const carol = peerId(new Uint8Array(32).fill(3));
const key = deriveKey(encodeUtf8("a secret of the network"), "test");

function side(role: HandshakeInit["role"], changes: Partial<HandshakeInit> = {}): Handshake {
  const [local, remote] = role === "dialler" ? [alice, bob] : [bob, alice];
  const nonce = new Uint8Array(32).fill(role === "dialler" ? 7 : 8);
  return new Handshake({
    role,
    network: networkId("net"),
    local,
    remote,
    nonce,
    keys: [key],
    tickets: () => [`ticket of ${role}`],
    ...changes,
  });
}

/** Runs a handshake to its end; `tamper` may change each message on its way. */
function run(
  dialler: Handshake,
  acceptor: Handshake,
  tamper: (message: ControlMessage, index: number) => ControlMessage = (message) => message,
): { dialler: string; acceptor: string } {
  const verdicts = { dialler: "open", acceptor: "open" };
  let step = dialler.start();
  for (let index = 0, turn: "acceptor" | "dialler" = "acceptor"; step.send !== undefined; index++) {
    const message = tamper(step.send, index);
    step = (turn === "acceptor" ? acceptor : dialler).receive(message);
    if (step.admitted !== undefined) verdicts[turn] = "admitted";
    if (step.refuse !== undefined) verdicts[turn] = step.refuse;
    turn = turn === "acceptor" ? "dialler" : "acceptor";
  }
  return verdicts;
}

describe("the handshake", () => {
  it("admits two ends of one network", () => {
    expect(run(side("dialler"), side("acceptor"))).toEqual({
      dialler: "admitted",
      acceptor: "admitted",
    });
  });

  it("proves nothing before the dialler has proved the secret", () => {
    const hello = side("dialler").start().send;
    if (hello === undefined) throw new Error("no hello");
    expect(side("acceptor").receive(hello).send).toEqual({
      kind: "challenge",
      network: encodeId(networkId("net")),
      nonce: new Uint8Array(32).fill(8),
    });
  });

  it("a dialler refuses a peer without the secret", () => {
    const dialler = side("dialler");
    dialler.start();
    const nonce = new Uint8Array(32);
    const network = encodeId(networkId("net"));
    dialler.receive({ kind: "challenge", network, nonce });
    expect(dialler.receive({ kind: "welcome", proof: nonce }).refuse).toBe("wrong-secret");
  });

  it("refuses another network before any proof", () => {
    const outcome = run(side("dialler"), side("acceptor", { network: networkId("other") }));
    expect(outcome).toEqual({ dialler: "open", acceptor: "different-network" });
  });

  it("refuses another secret", () => {
    const other = deriveKey(encodeUtf8("some other secret"), "test");
    expect(run(side("dialler"), side("acceptor", { keys: [other] })).acceptor).toBe("wrong-secret");
  });

  it("refuses a dialler that does not know the secret, even one that ignores our proof", () => {
    const acceptor = side("acceptor");
    const hello = side("dialler").start().send;
    if (hello === undefined) throw new Error("no hello");
    acceptor.receive(hello);
    const step = acceptor.receive({ kind: "proof", proof: new Uint8Array(32) });
    expect(step).toEqual({ refuse: "wrong-secret" });
  });

  it("refuses a proof made for other peers: a relay gets nowhere", () => {
    expect(run(side("dialler", { remote: carol as PeerId }), side("acceptor")).acceptor).toBe(
      "wrong-secret",
    );
    expect(run(side("dialler"), side("acceptor", { remote: carol })).acceptor).toBe("wrong-secret");
  });

  it("refuses its own proof sent back", () => {
    const dialler = side("dialler");
    dialler.start();
    const acceptor = side("acceptor", { local: alice, remote: bob });
    const challenge = acceptor.receive({
      kind: "hello",
      network: encodeId(networkId("net")),
      nonce: new Uint8Array(32).fill(7),
    });
    if (challenge.send === undefined) throw new Error("no challenge");
    const proof = dialler.receive(challenge.send).send;
    if (proof?.kind !== "proof") throw new Error("no proof");
    expect(acceptor.receive(proof).refuse).toBe("wrong-secret");
    expect(dialler.receive({ ...proof, kind: "welcome" }).refuse).toBe("wrong-secret");
  });

  it("refuses every change of a single bit on the way", { tags: "slow" }, () => {
    fc.assert(
      fc.property(fc.nat(3), fc.nat(2), fc.nat(255), (at, field, bit) => {
        let changed = false;
        const outcome = run(side("dialler"), side("acceptor"), (message, index) => {
          if (index !== at) return message;
          const fields = Object.entries(message).filter(([, value]) => value instanceof Uint8Array);
          const [name, value] = fields[field % fields.length] ?? [];
          if (name === undefined || !(value instanceof Uint8Array)) return message;
          const copy = Uint8Array.from(value);
          copy[bit >> 3] = (copy[bit >> 3] ?? 0) ^ (1 << (bit & 7));
          changed = true;
          return { ...message, [name]: copy } as ControlMessage;
        });
        expect(changed).toBe(true);
        expect(outcome.dialler).not.toBe("admitted");
        if (at < 3) expect(outcome.acceptor).not.toBe("admitted");
      }),
      { numRuns: 2_000 },
    );
  });

  it("ends at any message out of order", () => {
    const proof = new Uint8Array(32);
    for (const message of [
      { kind: "welcome", proof: new Uint8Array(32) },
      { kind: "ping", id: 1 },
      { kind: "proof", proof },
    ] as const) {
      expect(side("acceptor").receive(message).refuse).toBe("protocol-violation");
      const dialler = side("dialler");
      dialler.start();
      expect(dialler.receive(message).refuse).toBe("protocol-violation");
    }
  });
});

const bytes32 = fc.uint8Array({ minLength: 32, maxLength: 32 });
const id = fc.nat({ max: Number.MAX_SAFE_INTEGER });
const message: fc.Arbitrary<ControlMessage> = fc.oneof(
  fc.record({ kind: fc.constant("hello" as const), network: bytes32, nonce: bytes32 }),
  fc.record({
    kind: fc.constant("challenge" as const),
    network: bytes32,
    nonce: bytes32,
  }),
  fc.record({ kind: fc.constant("proof" as const), proof: bytes32 }),
  fc.record({ kind: fc.constant("welcome" as const), proof: bytes32 }),
  fc.record({
    kind: fc.constant("tickets" as const),
    tickets: fc.array(fc.string(), { maxLength: 8 }),
  }),
  fc.record({
    kind: fc.constant("revocations" as const),
    revocations: fc.array(fc.uint8Array({ maxLength: 300 }), { maxLength: 20 }),
  }),
  fc.record({ kind: fc.constant("revoked" as const), count: id }),
  fc.record({ kind: fc.constant("ping" as const), id }),
  fc.record({ kind: fc.constant("pong" as const), id, now: fc.nat() }),
);

describe("control messages", () => {
  it("arrive as they were sent", () => {
    fc.assert(
      fc.property(message, (sent) => {
        const decoded = ControlProtocol.message.decode(ControlProtocol.message.encode(sent));
        expect(decoded).toEqual({ ok: true, value: sent });
      }),
    );
  });

  it("that were changed or cut are refused or are other messages, and never throw", {
    tags: "slow",
  }, () => {
    fc.assert(
      fc.property(message, fc.nat(), fc.nat(255), fc.nat(), (sent, at, value, length) => {
        const bytes = ControlProtocol.message.encode(sent);
        bytes[at % bytes.byteLength] = value;
        const cut = bytes.subarray(0, length % (bytes.byteLength + 1));
        const decoded = ControlProtocol.message.decode(cut);
        if (!decoded.ok) expect(decoded.error.code).toMatch(/^(INVALID_VALUE|TOO_LARGE)$/);
      }),
      { numRuns: inject("fuzzCases") },
    );
  });

  it("of garbage never throw", { tags: "slow" }, () => {
    fc.assert(
      fc.property(fc.uint8Array({ maxLength: 300 }), (bytes) => {
        ControlProtocol.message.decode(bytes);
      }),
      { numRuns: inject("fuzzCases") },
    );
  });
});
