// Changes sources as Node.js reads them, so that a test of the check needs no copy of the repository. `PLANTED` is a
// list of `[file, before, after]`.
import assert from "node:assert/strict";
import fs from "node:fs";
import { registerHooks, syncBuiltinESMExports } from "node:module";

const changes: [string, string, string][] = JSON.parse(process.env["PLANTED"] ?? "[]");

function plant(path: string, source: string): string {
  const own = changes.filter(([file]) => path.replaceAll("\\", "/").endsWith(`/packages/${file}`));
  return own.reduce((text, [file, before, after]) => {
    assert.ok(text.includes(before), `${file} no longer has: ${before}`);
    return text.replace(before, after);
  }, source);
}

registerHooks({
  load(url, context, nextLoad) {
    const loaded = nextLoad(url, context);
    return url.endsWith(".ts") ? { ...loaded, source: plant(url, String(loaded.source)) } : loaded;
  },
});

// The report also reads the sources as text. The loader reads bytes, so no change is made twice.
const { readFileSync } = fs;
fs.readFileSync = ((path: string, options: never) => {
  const content: unknown = readFileSync(path, options);
  return typeof content === "string" ? plant(String(path), content) : content;
}) as typeof readFileSync;
syncBuiltinESMExports();
