import { digest, networkId, type PeerId } from "@mosaik/primitives";
import { decodeHex } from "@mosaik/primitives/internal";
import { ed25519 } from "@mosaik/primitives/system";
import {
  base64url,
  createRemoteJWKSet,
  customFetch,
  decodeJwt,
  exportJWK,
  generateKeyPair,
  SignJWT,
} from "jose";
import { describe, expect, it } from "vitest";
import type { PeerInfo } from "../discovery.ts";
import { issueTicket, jwtTickets } from "./index.ts";
import { issuerKeySet } from "./issue-ticket.ts";

const identity = (seed: number) => {
  const secretKey = new Uint8Array(32).fill(seed);
  return { secretKey, peer: ed25519.identity(secretKey).peer };
};
const issuer = identity(1);
const { peer } = identity(2);
const now = Date.now();

function holder(...tickets: readonly string[]): PeerInfo {
  return {
    peer,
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

describe("a rule for tickets", () => {
  const content = { secretKey: issuer.secretKey, network: "test", peer, class: "orders" } as const;
  const rule = jwtTickets({ issuer: issuer.peer, class: "orders" });

  it("allows the peer of a valid ticket until the last one expires", async () => {
    const short = await issueTicket({ ...content, lifetimeMs: 3_000 });
    const long = await issueTicket({ ...content, lifetimeMs: 60_000 });
    expect(await rule(holder(short.ticket), now)).toEqual({ until: short.expiresAt });
    const all = holder("of another kind", short.ticket, long.ticket);
    expect(await rule(all, now)).toEqual({ until: long.expiresAt });
    expect(await rule(all, short.expiresAt.getTime())).toEqual({ until: long.expiresAt });
    expect(await rule(all, long.expiresAt.getTime())).toBe(false);
  });

  it.each([
    ["no ticket", undefined],
    ["a ticket of another issuer", { secretKey: identity(3).secretKey }],
    ["a ticket for another peer", { peer: digest("test", "other") as PeerId }], // any digest will do here
    ["a ticket for another network", { network: "staging" }],
    ["a ticket for any peer, which it can have copied", { peer: "any" }],
    ["a ticket that permits something else", { class: "billing" }],
    ["a ticket for another audience", { audience: "billing" }],
    ["a ticket that is not valid yet", { claims: { nbf: Math.floor(now / 1_000) + 600 } }],
  ] as const)("refuses a peer with %s", async (_, change) => {
    const tickets = change && (await issueTicket({ ...content, ...change })).ticket;
    expect(await rule(holder(...(tickets ? [tickets] : [])), now)).toBe(false);
  });

  it("tries each listed key for a ticket that names none", async () => {
    const generate = () => generateKeyPair("ES256");
    const [first, second, unlisted] = await Promise.all([generate(), generate(), generate()]);
    const keys = [await exportJWK(first.publicKey), await exportJWK(second.publicKey)];
    const rotating = jwtTickets({ issuer: "login", keys: { keys } });
    const inAMinute = Math.floor(now / 1_000) + 60;
    const show = async ({ privateKey }: typeof first, exp = inAMinute) => {
      const claims = new SignJWT({ iss: "login", sub: peer, network: "test", exp });
      const ticket = await claims.setProtectedHeader({ alg: "ES256" }).sign(privateKey);
      return rotating(holder(ticket), now);
    };
    const admitted = { until: new Date(inAMinute * 1_000) };
    expect([await show(first), await show(second)]).toEqual([admitted, admitted]);
    expect([await show(unlisted), await show(second, inAMinute - 120)]).toEqual([false, false]);
  });

  /** A rule whose keys come from a server, without jose's own cache. */
  function withKeyServer(respond: () => Response) {
    const options = { cacheMaxAge: 0, [customFetch]: async () => respond() };
    const keys = createRemoteJWKSet(new URL("https://keys.example"), options);
    return jwtTickets({ issuer: issuer.peer, class: "orders", keys });
  }

  it("fetches the keys again only for a peer that was away for a minute", async () => {
    let requests = 0;
    const remote = withKeyServer(() => {
      requests++;
      return Response.json(issuerKeySet(issuer.peer));
    });
    const { ticket, expiresAt } = await issueTicket(content);
    const foreign = await issueTicket({ ...content, secretKey: identity(3).secretKey });
    const shown = holder(ticket, foreign.ticket);
    for (const afterMs of [0, 15_000, 70_000])
      expect(await remote(holder(...shown.tickets), now + afterMs)).toEqual({ until: expiresAt });
    expect(requests).toBe(1);
    await remote(holder(ticket), now + 131_000);
    expect(requests).toBe(2);
    expect(await remote({ ...shown, peer: issuer.peer }, now + 131_000)).toBe(false);
  });

  it.each([
    [503, "", /200 OK/],
    [200, "<html>", /as JSON/],
    [200, "{}", /malformed/],
  ])("throws if the server of the keys answers %i %s", async (status, body, message) => {
    const remote = withKeyServer(() => new Response(body, { status }));
    const { ticket } = await issueTicket(content);
    await expect(remote(holder(ticket), now)).rejects.toThrow(message);
  });

  it("allows an unchanged ticket once its time has begun", async () => {
    const nbf = Math.floor(now / 1_000) + 600;
    const { ticket, expiresAt } = await issueTicket({ ...content, claims: { nbf } });
    const shown = holder(ticket);
    expect(await rule(shown, now)).toBe(false);
    expect(await rule(shown, nbf * 1_000)).toEqual({ until: expiresAt });
  });

  it("allows the tickets of each listed issuer, and of no other", async () => {
    const either = jwtTickets({ issuer: [issuer.peer, identity(3).peer], class: "orders" });
    const isAllowed = async (seed: number) => {
      const { ticket } = await issueTicket({ ...content, secretKey: identity(seed).secretKey });
      return (await either(holder(ticket), now)) !== false;
    };
    expect(await Promise.all([1, 3, 4].map(isAllowed))).toEqual([true, true, false]);
    expect(() => jwtTickets({ issuer: [] })).toThrow(TypeError);
  });

  it("reports the grants of each valid ticket, with the expiry of that ticket", async () => {
    const grants = ["add:queue:emails"] as const;
    const short = await issueTicket({ ...content, grants, lifetimeMs: 3_000 });
    const long = await issueTicket(content);
    const foreign = await issueTicket({ ...content, network: "staging", grants: ["*"] });
    expect(await rule(holder(short.ticket, long.ticket, foreign.ticket), now)).toEqual({
      until: long.expiresAt,
      grants: [{ ticket: short.ticket, until: short.expiresAt, grants }],
    });
  });

  it("reports the limits of a ticket, even if it has no grants", async () => {
    const limits = { quotaBytes: 1_000, requestsPerSecond: 5, maxLeaseMs: 9_000 };
    const { ticket } = await issueTicket({ ...content, limits });
    expect(decodeJwt(ticket)).toMatchObject({ limits: { maxLeaseMs: 9_000 } });
    expect(await rule(holder(ticket), now)).toMatchObject({ grants: [{ ticket, limits }] });
  });

  it.each([
    ['{ "quota": 1 }', 'has no option "quota"'],
    ['{ "quotaBytes": 0 }', "limits.quotaBytes must be an integer of at least 1, got 0"],
  ])("no ticket is issued with the limits %s", async (limits, message) => {
    await expect(issueTicket({ ...content, limits: JSON.parse(limits) })).rejects.toThrow(message);
  });

  it("no ticket is issued without a network, or with an unknown grant", async () => {
    await expect(issueTicket({ ...content, network: "" })).rejects.toThrow(TypeError);
    const grants = JSON.parse('["read:map:prices"]');
    await expect(issueTicket({ ...content, grants })).rejects.toThrow(
      'grants has "read:map:prices", which is not a grant: expected one of read:collection:NAME',
    );
  });

  it("refuses an altered ticket, and one without a signature", async () => {
    const { ticket } = await issueTicket({ ...content, class: "billing" });
    const [header, , signature] = ticket.split(".");
    const altered = base64url.encode(JSON.stringify({ ...decodeJwt(ticket), class: "orders" }));
    const none = base64url.encode(JSON.stringify({ alg: "none" }));
    for (const forged of [`${header}.${altered}.${signature}`, `${none}.${altered}.`]) {
      expect(await rule(holder(forged), now)).toBe(false);
    }
  });

  it("accepts tickets for any peer, and an audience, only if told so", async () => {
    const { ticket } = await issueTicket({ ...content, peer: "any", audience: "shop" });
    const init = { issuer: issuer.peer, class: "orders" };
    expect(await jwtTickets({ ...init, anyPeer: true })(holder(ticket), now)).toBe(false);
    expect(await jwtTickets({ ...init, audience: "shop" })(holder(ticket), now)).toBe(false);
    const told = jwtTickets({ ...init, anyPeer: true, audience: "shop" });
    expect(await told(holder(ticket), now)).toHaveProperty("until");
  });

  it.each(["EdDSA", "ES256", "RS256"])("knows the keys of other issuers: %s", async (alg) => {
    const { publicKey, privateKey } = await generateKeyPair(alg, { extractable: true });
    const ticket = await new SignJWT()
      .setProtectedHeader({ alg })
      .setIssuer("https://login.example")
      .setSubject(peer)
      .setExpirationTime("1h")
      .sign(privateKey);
    const keys = { keys: [await exportJWK(publicKey)] };
    const init = { issuer: "https://login.example", keys, anyNetwork: true };
    expect(await jwtTickets({ ...init, anyNetwork: false })(holder(ticket), now)).toBe(false);
    expect(await jwtTickets(init)(holder(ticket), now)).toHaveProperty("until");
    expect(await jwtTickets({ ...init, issuer: "another" })(holder(ticket), now)).toBe(false);
  });

  it("warns of a shared secret, and never takes a public key for one", async () => {
    const secret = new Uint8Array(32).fill(7);
    const sign = (key: Uint8Array) =>
      new SignJWT({ network: "test", class: "orders" })
        .setProtectedHeader({ alg: "HS256" })
        .setIssuer(issuer.peer)
        .setSubject(peer)
        .setExpirationTime("1h")
        .sign(key);
    const shared = jwtTickets({ issuer: issuer.peer, class: "orders", keys: secret });
    expect(shared.warning).toContain("HS256");
    expect(await shared(holder(await sign(secret)), now)).toHaveProperty("until");
    expect(rule.warning).toBeUndefined();
    const publicKey = decodeHex(issuer.peer);
    expect(await rule(holder(await sign(publicKey)), now)).toBe(false);
  });

  it("is not made without keys, or with a short secret", () => {
    expect(() => jwtTickets({ issuer: "login" })).toThrow(TypeError);
    expect(() => jwtTickets({ issuer: "login", keys: new Uint8Array(8) })).toThrow(RangeError);
  });
});
