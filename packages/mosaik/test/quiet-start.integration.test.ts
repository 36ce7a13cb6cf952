import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";

/** Runs a program with the Node of the tests. */
function run(program: string, ...options: readonly string[]) {
  const folder = mkdtempSync(join(import.meta.dirname, "start-"));
  const file = join(folder, "start.mts");
  writeFileSync(file, program);
  const { DEBUG: _, NODE_OPTIONS: __, ...env } = process.env;
  try {
    const args = ["--conditions=mosaik-source", ...options, file, join(folder, "data")];
    const { stdout, stderr } = spawnSync(process.execPath, args, { encoding: "utf8", env });
    return { stdout, stderr };
  } finally {
    rmSync(folder, { recursive: true });
  }
}

test("a node starts and ends without a warning", () => {
  const program = `
    import { createNode } from "mosaik";
    const node = await createNode({ network: "quiet", listen: ["127.0.0.1:0"] });
    await node.close();
    console.log("closed");
  `;
  expect(run(program)).toEqual({ stdout: "closed\n", stderr: "" });
});

test("a node that only dials waits for its network instead of ending silently", () => {
  const program = `
    import { createNode } from "mosaik";
    const options = { network: "quiet", listen: [], seeds: ["127.0.0.1:9"], joinTimeoutMs: 300 };
    await createNode(options).catch(({ code, detail }) => console.log(code, detail));
  `;
  expect(run(program)).toEqual({ stdout: "UNAVAILABLE unreachable\n", stderr: "" });
});

test("durable data with Node's --permission is refused with the reason", () => {
  const program = `
    import { createNode } from "mosaik";
    const options = { network: "quiet", listen: ["127.0.0.1:0"], dir: process.argv[2] };
    await createNode(options).catch(({ message }) => console.log(message));
  `;
  const net = process.allowedNodeEnvironmentFlags.has("--allow-net") ? ["--allow-net"] : [];
  const grants = [
    "--no-warnings",
    "--permission",
    "--allow-fs-read=*",
    "--allow-fs-write=*",
    ...net,
  ];
  expect(run(program, ...grants).stdout).toMatch(
    /^cannot keep data in .*run without --permission\n$/,
  );
});
