import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { expect, test } from "vitest";

const moduleOf = (source: string): string => `data:text/javascript,${encodeURIComponent(source)}`;

test("on an old Node, the command says which version it needs", () => {
  // Built-in modules lose their named exports here, since Node 20 lacks some of them.
  const likeNode20 = moduleOf(`
    import { registerHooks } from "node:module";
    Object.defineProperty(process.versions, "node", { value: "20.20.2" });
    registerHooks({
      resolve: (name, context, next) =>
        next(name.startsWith("node:") ? "${moduleOf("export default {}")}" : name, context),
    });
  `);
  const bin = join(import.meta.dirname, "bin.ts");
  const args = ["--conditions=mosaik-source", "--import", likeNode20, bin, "version"];
  const { status, stderr } = spawnSync(process.execPath, args, { encoding: "utf8" });
  expect(stderr).toContain("mosaik needs Node 22.18 or newer; this is 20.20");
  expect(status).toBe(1);
});
