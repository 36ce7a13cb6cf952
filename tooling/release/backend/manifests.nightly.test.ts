// Checks the compose file and the Kubernetes manifests of the backend template, without a daemon or a cluster.
import { cp, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, type TestContext, test } from "vitest";
import { run } from "../src/run.ts";
import { root } from "../src/workspace.ts";
import { readWorkload } from "./manifests.ts";

let cwd = "";

beforeAll(async () => {
  cwd = await mkdtemp(join(tmpdir(), "mosaik-manifests-"));
  for (const name of ["compose.yaml", "kubernetes"]) {
    await cp(join(root, "tooling/templates/backend", name), join(cwd, name), { recursive: true });
  }
  await writeFile(join(cwd, ".env"), "MOSAIK_SECRET=secret\n");
});

afterAll(() => rm(cwd, { recursive: true, force: true }));

/** Runs an outside tool, or skips the test if it is not installed. */
async function runTool({ skip }: TestContext, tool: string, ...args: string[]): Promise<string> {
  const isInstalled = await run(tool, ["--help"]).then(Boolean, () => false);
  if (!isInstalled) skip(`${tool} is not installed: run tooling/scripts/install-validators.sh`);
  return run(tool, args, { cwd });
}

test("Docker Compose accepts the compose file, which runs what the manifests run", async (context) => {
  const { services } = JSON.parse(
    await runTool(context, "docker-compose", "config", "--format=json"),
  );

  const roles = {
    api: "api",
    worker: "worker",
    "data-1": "data",
    "data-2": "data",
    "data-3": "data",
  } as const;
  for (const [service, role] of Object.entries(roles)) {
    const { container, env, graceMs } = readWorkload(cwd, role);
    expect(services[service]).toMatchObject({
      [role === "data" ? "entrypoint" : "command"]: container.command,
      stop_grace_period: `${graceMs / 1_000}s`,
      environment: {
        MOSAIK_SECRET: "secret",
        MOSAIK_SEED: "data-1:4180,data-2:4180,data-3:4180",
        MOSAIK_NETWORK: env["MOSAIK_NETWORK"],
        MOSAIK_HEALTH: env["MOSAIK_HEALTH"],
      },
    });
  }
});

test("the manifests fit the schemas of Kubernetes", async (context) => {
  const files = ["api", "worker", "data", "verdict"].map((role) => `kubernetes/${role}.yaml`);
  const said = await runTool(
    context,
    "kubernetes-validate",
    "--strict",
    "--kubernetes-version=1.37",
    ...files,
  );
  // The tool only warns of a resource whose kind it does not know, so count those that it has checked.
  expect(said.match(/ passed for resource /g)).toHaveLength(9);
});

test("kustomize gives every container its image", async (context) => {
  const manifests = await runTool(context, "kubectl", "kustomize", "kubernetes");
  const images = manifests.match(/(?<= image: ).*/g);
  expect(images).toEqual(Array(4).fill("registry.example/backend:1"));
});
