import { describe, expect, it, test } from "vitest";
import { encodeHex, encodeUtf8 } from "../bytes.ts";
import { digest, type PeerId } from "./ids.ts";
import { deriveKey, hmacSha256, proveKey } from "./keys.ts";

describe("deriveKey", () => {
  it("is HKDF-SHA256 without a salt (RFC 5869, test case 3)", () => {
    const key = deriveKey(new Uint8Array(22).fill(0x0b), "");
    expect(encodeHex(key)).toBe("8da4e775a563c18f715f802a063c5a31b8a11f5c5ee1879ec3454e5f3c738d2d");
  });

  it("makes unrelated keys for different purposes", () => {
    const secret = encodeUtf8("sixteen bytes or more");
    expect(deriveKey(secret, "a")).not.toEqual(deriveKey(secret, "b"));
  });
});

describe("authenticate", () => {
  it("is HMAC-SHA256 (RFC 4231, test case 2), of the parts run together", () => {
    const mac = "5bdcc146bf60754e6a042426089575c75a003f089d2739839dec58b964ec3843";
    const key = encodeUtf8("Jefe");
    expect(encodeHex(hmacSha256(key, encodeUtf8("what do ya want for nothing?")))).toBe(mac);
    const parts = ["what do ya ", "want for nothing?"].map(encodeUtf8);
    expect(encodeHex(hmacSha256(key, ...parts))).toBe(mac);
  });
});

test("a proof of a key is valid for its claim, scope, peers and nonces only", () => {
  const peer = (name: string) => digest("test/peer", name) as PeerId;
  const nonce = (byte: number) => new Uint8Array(32).fill(byte);
  const challenge = {
    scope: [digest("test/network", "a")],
    dialler: peer("a"),
    acceptor: peer("b"),
    diallerNonce: nonce(1),
    acceptorNonce: nonce(2),
  };
  const key = nonce(3);
  const proofs = [
    proveKey(key, 1, challenge),
    proveKey(key, 2, challenge),
    proveKey(nonce(4), 1, challenge),
    proveKey(key, 1, { ...challenge, scope: [digest("test/network", "b")] }),
    proveKey(key, 1, { ...challenge, dialler: peer("b"), acceptor: peer("a") }),
    proveKey(key, 1, { ...challenge, diallerNonce: nonce(5) }),
    proveKey(key, 1, { ...challenge, acceptorNonce: nonce(5) }),
  ];
  expect(new Set(proofs.map(encodeHex)).size).toBe(proofs.length);
  expect(proveKey(key, 1, { ...challenge })).toEqual(proofs[0]);
});
