// `npm run keys` writes the keys of a new network to .env, and the operator's key to admin.key.
import { execSync } from "node:child_process";
import { existsSync, writeFileSync } from "node:fs";

if (existsSync(".env")) throw new Error(".env exists already, and keys are not overwritten");

const keygen = (options: string) => execSync(`mosaik keygen ${options}`).toString().trim();
const lines = [
  `MOSAIK_SECRET=${keygen("--network-secret")}`, // admits a node to the network
  `MOSAIK_READ_KEY=${keygen("--network-secret")}`, // lets the CLI inspect the nodes
  `MOSAIK_AUTHORITY=${keygen("--out admin.key")}`, // the public id of admin.key
];
writeFileSync(".env", `${lines.join("\n")}\n`, { mode: 0o600 });
