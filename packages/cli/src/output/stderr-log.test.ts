import fc from "fast-check";
import { expect, test, vi } from "vitest";
import { jsonLog, redacted } from "./stderr-log.ts";

test("JSON lines have the messages of their level, without secrets and control characters", () => {
  const lines: string[] = [];
  const write = vi.spyOn(process.stderr, "write").mockImplementation((line) => {
    lines.push(String(line));
    return true;
  });
  const log = jsonLog("warn").child("streams");
  log.info("not told");
  const text = `evil\u202ename of mosaik:${"a".repeat(40)}`;
  log.warn("refused", { peer: "ab12", readKey: "hush", text, count: 3n, error: new Error("why") });
  write.mockRestore();
  expect(lines).toHaveLength(1);
  expect(lines[0]).not.toContain("\u202e");
  expect(JSON.parse(lines[0] ?? "")).toEqual({
    at: expect.stringMatching(/^\d{4}-/),
    level: "warn",
    name: "mosaik:streams",
    message: "refused",
    facts: {
      peer: "ab12",
      readKey: "[secret]",
      text: "evil\u202ename of [invite]",
      count: "3",
      error: expect.stringContaining("Error: why"),
    },
  });
});

test("secrets are removed wherever they are", () => {
  const secret = "correct horse battery staple";
  fc.assert(
    fc.property(fc.jsonValue(), fc.string(), (value, around) => {
      const hidden = {
        value,
        readKey: "abcdef",
        [around + secret]: [`${around}${secret}${around}`],
      };
      const text = JSON.stringify(redacted(hidden, [secret]));
      expect(text).not.toContain(secret);
      expect(text).not.toContain("abcdef");
    }),
  );
});

test("other values do not change", () => {
  const value = { peer: "ab", items: [1, { ok: true }], none: null, tickets: 0 };
  expect(redacted(value)).toEqual(value);
  const told = { seeds: ["mosaik:pGduZXR3b3JrZWxvY2FsZXNlZWRz"], bytes: new Uint8Array(3) };
  expect(redacted(told)).toEqual({ seeds: ["[invite]"], bytes: "3 bytes" });
});
