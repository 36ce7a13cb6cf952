import { sign, X509Certificate } from "node:crypto";
import { generateKeyPair } from "@libp2p/crypto/keys";
import type { PeerId, PrivateKey } from "@libp2p/interface";
import { peerIdFromPrivateKey } from "@libp2p/peer-id";
import { generateCertificate, verifyPeerCertificate } from "@libp2p/tls/utils";
import { AsnConvert } from "@peculiar/asn1-schema";
import { Certificate, Extension } from "@peculiar/asn1-x509";
import { afterEach, describe, expect, it, vi } from "vitest";
import { createCertificate, peerOfCertificate } from "./tls.ts";

async function certificateOf(key: PrivateKey): Promise<Uint8Array> {
  return new Uint8Array(new X509Certificate((await generateCertificate(key)).cert).raw);
}

/** Returns our verdict on a certificate, and fails the test if `@libp2p/tls` comes to another. */
async function agreedPeer(raw: Uint8Array, expected?: PeerId): Promise<PeerId> {
  const ours = peerOfCertificate(raw, expected);
  const verdicts = await Promise.all(
    [ours, verifyPeerCertificate(raw, expected)].map((peer) => peer.then(String, () => "refused")),
  );
  expect.soft(verdicts[0]).toBe(verdicts[1]);
  return ours;
}

afterEach(() => vi.useRealTimers());

describe("the peer of a certificate", () => {
  it.each(["Ed25519", "secp256k1", "RSA"] as const)(
    "is who made it, by a key of %s",
    async (kind) => {
      const key = await (kind === "RSA" ? generateKeyPair(kind, 2_048) : generateKeyPair(kind));
      const peer = await agreedPeer(await certificateOf(key), peerIdFromPrivateKey(key));
      expect(String(peer)).toBe(String(peerIdFromPrivateKey(key)));
    },
  );

  it("is unknown where a byte is changed or missing", { tags: "slow" }, async () => {
    const key = await generateKeyPair("Ed25519");
    const whole = await certificateOf(key);
    const changed = Array.from(whole, (byte, at) => whole.with(at, byte ^ (1 << (at % 8))));
    const cut = Array.from(whole, (_, at) => whole.slice(0, at));
    for (const raw of [...changed, ...cut, new Uint8Array(0)]) {
      await expect(peerOfCertificate(raw)).rejects.toThrow("not valid");
    }
  });

  it("is unknown where the peer signed the key of another certificate", async () => {
    const key = await generateKeyPair("Ed25519");
    const [mine, theirs] = [await generateCertificate(key), await generateCertificate(key)];
    await expect(agreedPeer(withExtensionsOf(mine, mine))).resolves.toBeDefined();
    await expect(agreedPeer(withExtensionsOf(mine, theirs))).rejects.toThrow(
      "not signed by the peer",
    );
  });

  it("is unknown if another extension comes first", async () => {
    const mine = await generateCertificate(await generateKeyPair("Ed25519"));
    const raw = withExtensionsOf(mine, mine, [new Extension({ extnID: "1.2.3" })]);
    await expect(agreedPeer(raw)).rejects.toThrow("no extension of libp2p");
  });

  it("is refused where another was expected", async () => {
    const raw = await certificateOf(await generateKeyPair("Ed25519"));
    const other = peerIdFromPrivateKey(await generateKeyPair("Ed25519"));
    await expect(agreedPeer(raw, other)).rejects.toMatchObject({
      name: "UnexpectedPeerError",
    });
  });

  it("is unknown before and after its validity", async () => {
    const raw = await certificateOf(await generateKeyPair("Ed25519"));
    const { validFrom, validTo } = new X509Certificate(raw);
    for (const [time, is] of [
      [Date.parse(validFrom), false],
      [Date.parse(validFrom) + 1, true],
      [Date.parse(validTo) - 1, true],
      [Date.parse(validTo), false],
    ] as const) {
      vi.useFakeTimers({ now: time, toFake: ["Date"] });
      expect(
        await agreedPeer(raw).then(
          () => true,
          () => false,
        ),
      ).toBe(is);
    }
  });
});

it.each(["1970-01-02", "2026-01-01", "2262-01-01"])(
  "our own certificate is valid by a clock that says %s",
  async (today) => {
    const key = await generateKeyPair("Ed25519");
    const { cert } = await createCertificate(key);
    vi.useFakeTimers({ now: Date.parse(today), toFake: ["Date"] });
    const raw = new Uint8Array(new X509Certificate(cert).raw);
    for (const verify of [peerOfCertificate, verifyPeerCertificate]) {
      expect(String(await verify(raw))).toBe(String(peerIdFromPrivateKey(key)));
    }
  },
);

/** A certificate with the extensions of another, signed by its own key as it should be. */
function withExtensionsOf(
  own: { cert: string; key: string },
  other: { cert: string },
  before: readonly Extension[] = [],
): Uint8Array {
  const [certificate, { tbsCertificate }] = [own.cert, other.cert].map((pem) =>
    AsnConvert.parse(new X509Certificate(pem).raw, Certificate),
  ) as [Certificate, Certificate];
  const changed = certificate.tbsCertificate;
  if (tbsCertificate.extensions) changed.extensions = tbsCertificate.extensions;
  changed.extensions?.unshift(...before);
  const signed = new Uint8Array(AsnConvert.serialize(changed));
  certificate.tbsCertificateRaw = signed.slice().buffer;
  certificate.signatureValue = new Uint8Array(sign("sha256", signed, own.key)).buffer;
  return new Uint8Array(AsnConvert.serialize(certificate));
}
