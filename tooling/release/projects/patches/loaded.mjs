// Preloaded with `--import`. When the program ends, this prints the version of each copy of our packages that it loaded.
import { readFileSync } from "node:fs";
import { registerHooks } from "node:module";

const folders = new Set();

registerHooks({
  resolve(specifier, context, nextResolve) {
    const resolved = nextResolve(specifier, context);
    const folder = /^.*\/node_modules\/(@mosaik\/[^/]+|mosaik)\/(?=dist\/)/.exec(resolved.url)?.[0];
    if (folder !== undefined) folders.add(folder);
    return resolved;
  },
});

process.on("exit", () => {
  const loaded = {};
  for (const folder of folders) {
    const { name, version } = JSON.parse(readFileSync(new URL("package.json", folder), "utf8"));
    loaded[name] = [...(loaded[name] ?? []), version];
  }
  process.stdout.write(JSON.stringify(loaded));
});
