import { globSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { moveLinks, pageOf, projectDocuments } from "./links.ts";
import { writeApi } from "./typedoc.ts";

const generated = "docs/reference/generated";

/**
 * Writes what the site takes from outside `docs/`: the API reference into `api/`, and copies of the project's
 * documents into `project/`.
 */
export async function writeReference(root: string): Promise<void> {
  rmSync(join(root, generated), { recursive: true, force: true });
  for (const path of globSync(projectDocuments, { cwd: root })) {
    const file = path.replaceAll("\\", "/");
    const copy = `${generated}/${pageOf(file)}`;
    const text = readFileSync(join(root, file), "utf8");
    mkdirSync(dirname(join(root, copy)), { recursive: true });
    writeFileSync(join(root, copy), moveLinks(text, file, copy));
  }
  await writeApi(root, join(root, generated, "api"));
}
