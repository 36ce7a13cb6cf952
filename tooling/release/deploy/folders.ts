import { homedir } from "node:os";
import { join } from "node:path";

const caches = process.env["XDG_CACHE_HOME"] ?? join(homedir(), ".cache");

/** Everything that `pnpm deploy-test` downloads, builds and logs. */
export const cache = join(caches, "mosaik", "deploy-test");
/** What `download.sh` has fetched. */
export const tools = join(cache, "tools");
/** The project, and the other files that go into images. */
export const build = join(cache, "build");
/** The backend template as a user gets it. */
export const project = join(build, "shop");
