// Writes the frozen set of a version that is not published yet. README.md says when.
//
//   node tooling/release/frozen/main.ts VERSION COMMIT
import { freeze } from "./freeze.ts";

const [version, commit, ...rest] = process.argv.slice(2);
if (!/^[1-9]\d*$/.test(version ?? "") || commit === undefined || rest.length > 0) {
  console.error("usage: node tooling/release/frozen/main.ts VERSION COMMIT");
  process.exit(2);
}
await freeze(Number(version), commit);
