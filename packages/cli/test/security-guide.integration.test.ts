import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import {
  chmodSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { promisify } from "node:util";
import { freePort } from "@mosaik/testing/internal/processes";
import { expect, onTestFinished, test } from "vitest";

const page = readFileSync(resolve(import.meta.dirname, "../../../docs/security.md"), "utf8");
const bin = resolve(import.meta.dirname, "../src/bin.ts");

async function withFreePorts(text: string): Promise<string> {
  const ports = [await freePort(), await freePort(), await freePort(), await freePort()];
  return text.replaceAll(/\b428(\d)\b/g, (_, at) => `${ports[Number(at)]}`);
}

/** The commands of the page in their order, as one script that waits until each node listens. */
function scriptOf(text: string): string {
  return [...text.matchAll(/^```sh\n(.*?)^```/gms)]
    .map(([, code = ""]) => code)
    .join("")
    .replaceAll(
      /^(.*--listen (\S+):(\d+).*) &$/gm,
      "$1 &\nuntil (: >/dev/tcp/$2/$3) 2>/dev/null; do sleep 0.1; done",
    );
}

test("the commands of the security page do what it says", async () => {
  const cwd = mkdtempSync(join(tmpdir(), "mosaik-security-"));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  mkdirSync(join(cwd, "bin"));
  const shim = join(cwd, "bin", "mosaik");
  writeFileSync(
    shim,
    `#!/bin/sh\nexec "${process.execPath}" --conditions=mosaik-source "${bin}" "$@"\n`,
  );
  chmodSync(shim, 0o755);
  const text = await withFreePorts(page);
  for (const [, name = "", code = ""] of text.matchAll(
    /^```ts\n\/\/ Save as (\S+)\n(.*?)^```/gms,
  )) {
    writeFileSync(join(cwd, name), code);
  }
  writeFileSync(join(cwd, "package.json"), '{ "type": "module" }');
  const packages = resolve(import.meta.dirname, "../../../tooling/doctest/node_modules");
  symlinkSync(packages, join(cwd, "node_modules"));
  symlinkSync(process.execPath, join(cwd, "bin", "node"));
  const check =
    '\nmosaik peers ls --json\nmosaik tickets revoke "$(tail -1 keys/laptop.ticket)" --authority-key keys/issuer --json\n';
  const script = `set -eu\ntrap 'kill $(jobs -p)' EXIT\n${scriptOf(text)}${check}`;
  const env = {
    ...process.env,
    HOME: cwd,
    XDG_CONFIG_HOME: cwd,
    PATH: `${cwd}/bin:${process.env["PATH"]}`,
    NODE_OPTIONS: `${process.env["NODE_OPTIONS"] ?? ""} --conditions=mosaik-source`,
    MOSAIK_TIMEOUT: "2m",
  };
  const child = spawn("bash", ["-c", script], { cwd, env });
  onTestFinished(() => void child.kill());
  const output = { out: "", err: "" };
  child.stdout.on("data", (text) => {
    output.out += text;
  });
  child.stderr.on("data", (text) => {
    output.err += text;
  });
  const [code] = await once(child, "close");
  expect(code, output.err).toBe(0);
  const [, printed = "no output is shown"] = /^```text\n(.*?)^```/ms.exec(page) ?? [];
  expect(output.out).toContain(printed);
  const id = async (name: string) => {
    const { stdout } = await promisify(execFile)(
      shim,
      ["id", "peer", `keys/${name}`, "-o", "value"],
      { cwd },
    );
    return stdout.trim();
  };
  const [server, laptop] = [await id("db-1"), await id("laptop")];
  const banned = output.out.split("\n").find((line) => line.includes('"lifted"'));
  expect(banned).toContain(laptop);
  expect(output.out.slice(output.out.indexOf(banned ?? "?"))).toContain(server);
}, 240_000);
