import { encodeUtf8 } from "@mosaik/primitives/internal";
import { systemRandom } from "@mosaik/primitives/system";
import fc from "fast-check";
import { expect, it } from "vitest";
import { keysMax } from "./config.ts";
import { KeyRing } from "./key-ring.ts";

function ringWithKey(): KeyRing {
  const ring = new KeyRing(systemRandom);
  ring.use(ring.create().id);
  return ring;
}

it("brings back the same bytes with the same keys and purpose only", () => {
  const ring = ringWithKey();
  const other = new KeyRing(systemRandom);
  other.add(ring.keys);
  fc.assert(
    fc.property(fc.uint8Array(), fc.string(), (bytes, purpose) => {
      const encrypted = ring.encrypt(bytes, purpose);
      expect(encrypted.byteLength).toBe(bytes.byteLength + 48);
      expect(other.decrypt(encrypted, purpose)).toEqual(bytes);
      expect(() => other.decrypt(encrypted, `${purpose}.`)).toThrow("belong to something else");
      expect(() => ringWithKey().decrypt(encrypted, purpose)).toThrow("does not have the key");
    }),
  );
});

it("refuses what was changed anywhere, and any other bytes", () => {
  const ring = ringWithKey();
  const encrypted = ring.encrypt(encodeUtf8("a book"), "orders");
  for (let at = 0; at < encrypted.byteLength; at++) {
    const changed = encrypted.slice();
    changed[at] = (changed[at] ?? 0) ^ 1;
    expect(() => ring.decrypt(changed, "orders")).toThrow(/changed|does not have the key/);
  }
  for (let length = 0; length < encrypted.byteLength; length++) {
    expect(() => ring.decrypt(encrypted.slice(0, length), "orders")).toThrow(/changed|the key/);
  }
});

it("forgets the oldest keys above the limit, never the one in use", () => {
  const ring = ringWithKey();
  const used = ring.keys[0];
  const [, second] = [used, ring.create()];
  for (let made = 0; made < keysMax; made++) ring.create();
  expect(ring.keys).toHaveLength(keysMax);
  expect([ring.keys.includes(used as never), ring.keys.includes(second)]).toEqual([true, false]);
  expect(ring.current).toBe(used);
});

it("encrypts nothing without a key", () => {
  expect(() => new KeyRing(systemRandom).encrypt(new Uint8Array(), "orders")).toThrow("join it");
});
