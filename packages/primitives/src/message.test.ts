import { ed25519 } from "@mosaik/primitives/system";
import fc from "fast-check";
import * as v from "valibot";
import { describe, expect, it } from "vitest";
import { concatBytes, encodeUtf8 } from "./bytes.ts";
import { encodeId } from "./identity/ids.ts";
import { defineMessage, openSigned, signMessage } from "./message.ts";

const Ping = defineMessage("ping", {
  maxBytes: 64,
  schema: v.strictObject({ at: v.number(), note: v.optional(v.string()) }),
});

describe("defineMessage", () => {
  it("brings a value back", () => {
    const value = fc.record({ at: fc.integer() });
    fc.assert(
      fc.property(value, (value) => {
        expect(Ping.decode(Ping.encode(value))).toEqual({ ok: true, value });
      }),
    );
  });

  it("refuses bytes above its limit, either way, before it reads them", () => {
    expect(() => Ping.encode({ at: 1, note: "x".repeat(64) })).toThrow("64 are allowed");
    const large = concatBytes(Ping.encode({ at: 1 }), new Uint8Array(64));
    expect(Ping.decode(large)).toMatchObject({ ok: false, error: { code: "TOO_LARGE" } });
  });

  it("distinguishes invalid bytes from a message of another form", () => {
    expect(Ping.decode(Uint8Array.of(0xff))).toMatchObject({
      ok: false,
      error: {
        code: "INVALID_VALUE",
        detail: "malformed",
        cause: { code: "INVALID_VALUE", detail: "malformed" },
      },
    });
    const Other = defineMessage("other", {
      maxBytes: 64,
      schema: v.object({ to: v.string() }),
    });
    expect(Ping.decode(Other.encode({ to: "a" }))).toMatchObject({
      ok: false,
      error: {
        code: "INVALID_VALUE",
        detail: "schema",
        cause: { code: "INVALID_VALUE", detail: "schema" },
      },
    });
  });

  it("refuses values that have no canonical form", () => {
    expect(() => Ping.encode({ at: Number.NaN })).toThrow("CBOR cannot encode");
  });

  it("takes a name of 1 to 255 bytes", () => {
    const named = (name: string) => () => defineMessage(name, { maxBytes: 1, schema: v.any() });
    expect(named("é".repeat(127))).not.toThrow();
    for (const name of ["", "x".repeat(256), "é".repeat(128)]) {
      expect(named(name)).toThrow(RangeError);
    }
  });
});

const schema = v.strictObject({ at: v.number() });
const Greeting = defineMessage("ping", { maxBytes: 64, schema });
const Pong = defineMessage("pong", { maxBytes: 64, schema });
const identity = ed25519.identity(new Uint8Array(32).fill(7));
const other = ed25519.identity(new Uint8Array(32).fill(8));
const signed = signMessage(Greeting, { at: 1 }, identity);
const codeOf = (bytes: Uint8Array, message = Greeting): string => {
  const opened = openSigned(message, bytes, ed25519);
  return opened.ok ? "ok" : (opened.error.detail ?? opened.error.code);
};

describe("signed messages", () => {
  it("open to the value, its signer and the bytes that were signed", () => {
    expect(openSigned(Greeting, signed.bytes, ed25519)).toEqual({ ok: true, value: signed });
    expect(signed).toMatchObject({ value: { at: 1 }, signer: identity.peer });
  });

  it("are refused with any bit changed", { tags: "slow" }, () => {
    for (let bit = 0; bit < signed.bytes.byteLength * 8; bit++) {
      const bytes = Uint8Array.from(signed.bytes);
      bytes[bit >> 3] = (bytes[bit >> 3] ?? 0) ^ (1 << (bit & 7));
      expect(codeOf(bytes)).toBe("VERIFICATION_FAILED");
    }
  });

  it("are refused cut off at any length, and with bytes after their end", () => {
    for (let end = 0; end < signed.bytes.byteLength; end++) {
      const code = codeOf(signed.bytes.subarray(0, end));
      expect(code).toBe(end < 96 ? "malformed" : "VERIFICATION_FAILED");
    }
    expect(codeOf(concatBytes(signed.bytes, Uint8Array.of(0)))).toBe("VERIFICATION_FAILED");
    expect(codeOf(concatBytes(signed.bytes, new Uint8Array(96)))).toBe("TOO_LARGE");
  });

  it("are worthless under another name or another signer", () => {
    expect(codeOf(signed.bytes, Pong)).toBe("VERIFICATION_FAILED");
    const stolen = concatBytes(encodeId(other.peer), signed.bytes.subarray(32));
    expect(codeOf(stolen)).toBe("VERIFICATION_FAILED");
  });

  it("are worthless under a name that runs into the payload", () => {
    const short = defineMessage("pin", { maxBytes: 64, schema: v.any() });
    const payload = concatBytes(encodeUtf8("g"), Greeting.encode({ at: 1 }));
    const head = signed.bytes.subarray(0, 96);
    expect(codeOf(concatBytes(head, payload), short)).toBe("VERIFICATION_FAILED");
  });

  it("say why where the signature is right and the message is not", () => {
    const Wide = defineMessage("ping", { maxBytes: 64, schema: v.any() });
    expect(codeOf(signMessage(Wide, { from: 1 }, identity).bytes)).toBe("schema");
  });
});
