import { existsSync } from "node:fs";
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { pnpm, run } from "./run.ts";

/** Builds all published packages of a checkout, which may be an unpacked archive, as npm gets one from GitHub. */
export async function buildPackages(checkout: string): Promise<void> {
  const build = () => pnpm(["run", "build", "--filter=./packages/*"], { cwd: checkout });
  const repository = join(checkout, ".git");
  if (existsSync(repository)) return void (await build());
  // Unless git has a commit there, turbo lists the files by following every link in `node_modules`, for many minutes.
  const author = ["-c", "user.name=Build", "-c", "user.email=build@example.com"];
  const commit = ["commit", "--allow-empty", "--no-gpg-sign", "--no-verify", "--message=Build"];
  try {
    await run("git", ["init"], { cwd: checkout });
    await run("git", [...author, ...commit], { cwd: checkout });
    await build();
  } finally {
    await rm(repository, { recursive: true, force: true });
  }
}
