import { existsSync, globSync } from "node:fs";
import { copyFile, mkdir, readFile, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import type { Registry } from "./registry.ts";
import { pnpm, run } from "./run.ts";
import { root } from "./workspace.ts";

/**
 * Releases a copy of the working tree to a local registry, with the commands of `.github/workflows/release.yml`.
 * The repository itself gets no new versions, changelogs or tags.
 *
 * @param copy - A new folder for the copy.
 * @returns The released version of each package, by name.
 */
export async function publishCopy(copy: string, registry: Registry): Promise<Map<string, string>> {
  await copyWorkingTree(copy);
  await pnpm(["install", "--frozen-lockfile", "--prefer-offline"], { cwd: copy });
  return release(copy, registry);
}

/** Releases a patch of one package from a copy that {@link publishCopy} has made, and returns all versions by name. */
export async function publishPatch(
  copy: string,
  registry: Registry,
  name: string,
): Promise<Map<string, string>> {
  await writeFile(join(copy, ".changeset/patch.md"), `---\n"${name}": patch\n---\n\nA fix.\n`);
  return release(copy, registry);
}

async function release(copy: string, registry: Registry): Promise<Map<string, string>> {
  const inCopy = { cwd: copy };
  // Directly after a release there are no changesets, and the present versions are published again.
  if (globSync(".changeset/*.md", inCopy).length > 0) await pnpm(["run", "version"], inCopy);
  // With the cache of the repository, a second rehearsal builds only what has changed.
  const cache = `--cache-dir=${join(root, "node_modules", ".cache", "rehearsed-builds")}`;
  await pnpm(["run", "build", "--filter=./packages/*", cache], inCopy);

  const versions = new Map<string, string>();
  for (const file of globSync(join(copy, "packages/*/package.json"))) {
    const manifest = JSON.parse(await readFile(file, "utf8"));
    // Provenance needs the identity of a CI job, and is written to a public log.
    manifest.publishConfig = {
      ...manifest.publishConfig,
      provenance: false,
      registry: registry.url,
    };
    await writeFile(file, JSON.stringify(manifest, null, 2));
    versions.set(manifest.name, manifest.version);
  }
  const changeset = join(copy, "node_modules/@changesets/cli/bin.js");
  await run(process.execPath, [changeset, "publish"], {
    cwd: copy,
    env: { ...registry.env, ...gitIdentity },
  });
  return versions;
}

/** Changesets creates annotated tags, which need an author. */
const gitIdentity = {
  GIT_AUTHOR_NAME: "Rehearsal",
  GIT_AUTHOR_EMAIL: "rehearsal@example.com",
  GIT_COMMITTER_NAME: "Rehearsal",
  GIT_COMMITTER_EMAIL: "rehearsal@example.com",
};

/** Copies all files that git does not ignore, committed or not, into a new repository without a remote. */
export async function copyWorkingTree(copy: string): Promise<void> {
  const listed = await run("git", ["ls-files", "-z", "--cached", "--others", "--exclude-standard"]);
  for (const file of listed.split("\0")) {
    if (file === "" || !existsSync(join(root, file))) continue;
    await mkdir(dirname(join(copy, file)), { recursive: true });
    await copyFile(join(root, file), join(copy, file));
  }
  const git = (...args: string[]) => run("git", args, { cwd: copy, env: gitIdentity });
  await git("init", "--initial-branch=main");
  await git("add", "--all");
  await git("commit", "--no-gpg-sign", "--no-verify", "--message=Rehearsal");
}
