// `npm run keys` writes the secret of a new network to .env.
import { execSync } from "node:child_process";
import { existsSync, writeFileSync } from "node:fs";

if (existsSync(".env")) throw new Error(".env exists already, and its secret is not overwritten");

const secret = execSync("mosaik keygen --network-secret").toString().trim();
writeFileSync(".env", `MOSAIK_SECRET=${secret}\n`, { mode: 0o600 });
