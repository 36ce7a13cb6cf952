import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";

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

test("a data node starts for a user who has no home folder", async () => {
  const withoutHome = moduleOf(`
    import { syncBuiltinESMExports } from "node:module";
    import os from "node:os";
    os.homedir = () => { throw new Error("uv_os_homedir returned ENOENT"); };
    syncBuiltinESMExports();
  `);
  const bin = join(import.meta.dirname, "bin.ts");
  const folder = mkdtempSync(join(tmpdir(), "mosaik-no-home-"));
  const flags = ["--network=no-home", `--dir=${folder}/data`, "--listen=127.0.0.1:0"];
  const args = ["--conditions=mosaik-source", "--import", withoutHome, bin, "node", ...flags];
  const child = spawn(process.execPath, args, { env: { MOSAIK_MDNS: "off", TMPDIR: folder } });
  const closed = once(child, "close");
  onTestFinished(async () => {
    child.kill("SIGKILL");
    await closed;
    rmSync(folder, { recursive: true });
  });
  const [first] = await Promise.race([once(child.stdout, "data"), closed]);
  expect(String(first)).toContain("listening");
});
