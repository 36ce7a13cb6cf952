import { networkId, type PeerId } from "@mosaik/primitives";
import { decodeUtf8, encodeUtf8 } from "@mosaik/primitives/internal";
import { ed25519 } from "@mosaik/primitives/system";
import { base64url } from "jose";
import { expect, it } from "vitest";
import type { PeerInfo } from "../discovery.ts";
import { attestedPeers, evidenceTicket, softwareEvidence, softwareVerifier } from "./index.ts";

const [issuer, holder, other] = [1, 2, 3].map((seed) => {
  const secretKey = new Uint8Array(32).fill(seed);
  return { secretKey, peer: ed25519.identity(secretKey).peer };
}) as [Key, Key, Key]; // three were made
interface Key {
  readonly secretKey: Uint8Array;
  readonly peer: PeerId;
}

const now = Date.now();
const rule = attestedPeers(
  softwareVerifier({ issuer: issuer.peer, measurements: ["orders 1.2", "orders 1.3"] }),
);

function showing(...tickets: readonly string[]): PeerInfo {
  return {
    peer: holder.peer,
    networkId: networkId("test"),
    version: { epoch: 1, sequence: 1 },
    at: new Date(0),
    addresses: [],
    tags: new Set(),
    offers: new Map(),
    tickets,
    rttMs: undefined,
  };
}

const content = { secretKey: issuer.secretKey, peer: holder.peer, measurement: "orders 1.3" };

it("evidence allows its peer until it expires, whatever else the peer shows", async () => {
  const evidence = await softwareEvidence({ ...content, lifetimeMs: 60_000 });
  const wrong = await softwareEvidence({ ...content, measurement: "orders 1.1" });
  const answer = await rule(showing("a.b.c", wrong, evidence), now);
  expect(answer).toEqual({ until: expect.any(Date) });
  expect(Math.abs((answer as { until: Date }).until.getTime() - now - 60_000)).toBeLessThan(2_000);
});

it("peers that show no evidence of a known format are refused", async () => {
  expect(await rule(showing(), now)).toBe(false);
  expect(await rule(showing("a.b.c", "tdx:AAAA"), now)).toBe(false);
});

it.each([
  ["of another issuer", { secretKey: other.secretKey }, undefined],
  ["that has expired", { lifetimeMs: 0 }, undefined],
  ["of another peer", { peer: other.peer }, "other-peer"],
  ["of something else", { measurement: "orders 1.1" }, "other-measurements"],
] as const)("evidence %s is refused with the reason", async (_, change, detail) => {
  const evidence = await softwareEvidence({ ...content, ...change });
  await expect(rule(showing(evidence), now + 2_000)).rejects.toMatchObject({
    code: "VERIFICATION_FAILED",
    detail,
  });
});

it("a node warns of software evidence", () => {
  expect(rule.warning).toContain("development");
});

it("evidence cannot be written in a second way, which would have another id and evade its revocation", async () => {
  const ticket = await softwareEvidence(content);
  const token = decodeUtf8(base64url.decode(ticket.slice("software:".length)));
  const rewrites = [`\uFEFF${token}`, `${token}==`, `${token}\n`].map((text) =>
    evidenceTicket("software", encodeUtf8(text)),
  );
  for (const rewritten of [`${ticket}:`, `${ticket}:a.b.c`, `${ticket} `, ...rewrites]) {
    await expect(rule(showing(rewritten), now), rewritten).rejects.toThrow();
  }
});

it("valid evidence is verified again only when its time has ended", async () => {
  const verifiedAt: number[] = [];
  const counting = attestedPeers({
    format: "test",
    async verify(_evidence, _peer, at) {
      verifiedAt.push(at);
      return new Date(at + 60_000);
    },
  });
  const shown = showing(evidenceTicket("test", Uint8Array.of(1)));
  for (const at of [0, 15_000, 59_999, 60_000]) await counting(shown, at);
  expect(verifiedAt).toEqual([0, 60_000]);
});
