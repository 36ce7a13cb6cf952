// `node tooling/scripts/set-repository.ts OWNER/NAME` writes the address of the GitHub repository into the
// manifests, the Markdown files and `.github`. It reads the old address from the root's
// package.json.
import { execFileSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";

const { repository }: { repository: string } = JSON.parse(readFileSync("package.json", "utf8"));
const old = repository.replace("github:", "");
const [name = ""] = process.argv.slice(2);
if (!/^[\w.-]+\/[\w.-]+$/.test(name)) {
  console.error("usage: node tooling/scripts/set-repository.ts OWNER/NAME");
  process.exit(2);
}

const files = execFileSync("git", ["ls-files", "*package.json", ".github", "*.md"], {
  encoding: "utf8",
});
for (const file of files.trim().split("\n")) {
  const text = readFileSync(file, "utf8");
  const changed = text
    .replaceAll(`github:${old}`, `github:${name}`)
    .replaceAll(`github.com/${old}`, `github.com/${name}`)
    .replaceAll(` @${old.split("/")[0]}\n`, ` @${name.split("/")[0]}\n`);
  if (changed !== text) writeFileSync(file, changed);
}
