import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { root } from "./workspace.ts";

const guide = "docs/guides/networking.md";

/** Where each package manager reads its overrides, and the language of that block in the guide. */
const places = {
  npm: { file: "package.json", language: "json" },
  pnpm: { file: "pnpm-workspace.yaml", language: "yaml" },
};

/** Saves the guide's override against React Native in a new project. */
export async function saveOverride(project: string, manager: keyof typeof places): Promise<void> {
  const { file, language } = places[manager];
  const blocks = (await readFile(join(root, guide), "utf8")).split("```");
  const block = blocks.find(
    (text) => text.startsWith(`${language}\n`) && text.includes("react-native-webrtc"),
  );
  if (block === undefined) throw new Error(`${guide} has no override for ${manager}`);
  await writeFile(join(project, file), block.slice(language.length));
}
