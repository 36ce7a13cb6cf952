import { inspect } from "node:util";
import { describe, expect, it } from "vitest";
import {
  createGroupKey,
  formatGroupKey,
  GroupKey,
  groupIdentity,
  parseGroupKey,
  renewGroupKey,
} from "./group-key.ts";

describe("a group key", () => {
  it("is random, and can be parsed from its text", () => {
    const [one, two] = [createGroupKey(), createGroupKey()];
    expect(formatGroupKey(one)).not.toBe(formatGroupKey(two));
    expect(formatGroupKey(parseGroupKey(` ${formatGroupKey(one)}\n`))).toBe(formatGroupKey(one));
  });

  it("stays the same if the Buffer that it was made from is wiped", () => {
    const secret = Buffer.alloc(16, 0xab);
    const key = GroupKey.of(secret);
    secret.fill(0);
    expect(formatGroupKey(key)).toBe(`mosaik-key:${"ab".repeat(16)}`);
  });

  it("is not shown by logs, JSON or console output", () => {
    const key = GroupKey.of(new Uint8Array(16).fill(0xab));
    const shown = [String(key), JSON.stringify({ key }), inspect(key, { showHidden: true })];
    for (const text of shown) expect(text).not.toMatch(/abab|171/);
  });

  it("is refused if its text is invalid, and the error does not contain the text", () => {
    expect(() => GroupKey.of(new Uint8Array(15))).toThrow(RangeError);
    const secret = "ab".repeat(16);
    for (const text of ["", secret, `mosaik-key:${secret.slice(1)}`, `mosaik-key:${secret}x`]) {
      try {
        parseGroupKey(text);
        expect.unreachable();
      } catch (error) {
        expect(error).toMatchObject({ code: "INVALID_CONFIG", detail: "group-key" });
        expect(String(error)).not.toContain("abab");
      }
    }
  });
});

describe("the identity of a group", () => {
  const agreement = {
    key: GroupKey.of(new Uint8Array(16).fill(1)),
    name: "machine",
  };
  const base = groupIdentity(agreement);

  it("follows from the key and the machine", () => {
    const others = [
      { ...agreement, key: GroupKey.of(new Uint8Array(16).fill(2)) },
      { ...agreement, name: "other" },
    ].map(groupIdentity);
    expect(new Set([base, ...others].map(({ id }) => id)).size).toBe(3);
    expect(new Set([base, ...others].map(({ announced }) => announced)).size).toBe(3);
  });

  it("is the one that groups on disk have", () => {
    expect(base.id).toBe("98f00e33958f8e62eac6a6b874daf27e3dd13b363c8d1a40af5066b9cdb64425");
  });

  it("stays the same when the key is renewed, though each key proves something else", () => {
    const renewed = renewGroupKey(renewGroupKey(agreement.key));
    const next = groupIdentity({ ...agreement, key: parseGroupKey(formatGroupKey(renewed)) });
    expect({ ...next, bondKeys: base.bondKeys }).toEqual(base);
    expect(next.bondKeys).not.toEqual(base.bondKeys);
    const both = groupIdentity({ ...agreement, key: [renewed, agreement.key] });
    expect(both.bondKeys).toEqual([...next.bondKeys, ...base.bondKeys]);
    const unrelated = { ...agreement, key: [createGroupKey(), agreement.key] };
    expect(() => groupIdentity(unrelated)).toThrow("keys of different groups");
  });

  it("is announced in the catalog under another id", () => {
    expect(base.announced).not.toBe(base.id);
    expect(groupIdentity(agreement)).toEqual(base);
  });
});
