import { globSync, readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { expect, test } from "vitest";
import { withSubcommands } from "../src/config/options.ts";
import { processEnvironment } from "../src/environment.ts";
import { createProgram } from "../src/program.ts";

const root = resolve(import.meta.dirname, "../../..");
const program = createProgram(processEnvironment(new AbortController().signal));

test("the commands and options in all documents exist", () => {
  const files = globSync(
    ["README.md", "packages/*/README.md", "docs/security.md", "docs/{guides,operations}/*.md"],
    {
      cwd: root,
    },
  );
  const commands = files.flatMap((file) =>
    commandsOf(readFileSync(join(root, file), "utf8")).map((command) => ({ file, command })),
  );
  expect(commands.length).toBeGreaterThan(50);
  expect(commands.filter(({ command }) => unknownIn(command) !== undefined)).toEqual([]);
  expect(unknownIn('groups status "my ledger" --none')).toBe("--none");
  expect(unknownIn("groups none")).toBe("none");
});

test("the examples in the help of a command are of this command, and exist", () => {
  const examples = withSubcommands(program).flatMap((command) => {
    const parts: string[] = [];
    command.configureOutput({ writeOut: (text) => parts.push(text) }).outputHelp();
    const help = parts.join("");
    const path = /^Usage: (mosaik(?: [a-z-]+)*)/.exec(help)?.[1];
    const lines =
      help
        .split(/^Examples?:\n/m)[1]
        ?.trim()
        .split(/\n +/) ?? [];
    return lines.map((line) => ({ path, line }));
  });
  expect(examples.length).toBeGreaterThan(20);
  for (const { path, line } of examples) {
    expect(line).toMatch(new RegExp(`^${path}( |$)`));
    expect(unknownIn(line.slice("mosaik ".length).replace(/ \|\|.*/, ""))).toBeUndefined();
  }
});

/** The arguments of `mosaik` in shell examples and in code within sentences. */
function commandsOf(text: string): string[] {
  const shell = [...text.matchAll(/^ *```sh\n(.*?)^ *```/gms)].map(([, code = ""]) => code);
  const inline = [...text.matchAll(/`(mosaik [^`\n]+)`/g)].map(([, code = ""]) => code);
  return [...shell, ...inline].flatMap((code) =>
    [...code.matchAll(/(?<=^|[\s/])(?<!npm install .*)mosaik ([a-z][^|<>#&\n]*)/gm)].map(
      ([, rest = ""]) => rest.trim(),
    ),
  );
}

/** The first word that is neither a command nor one of its options. */
function unknownIn(text: string): string | undefined {
  const words = text.replace(/ -- .*/, "").match(/"[^"]*"|\S+/g) ?? [];
  let command = program;
  while (command.commands.length > 0) {
    const [name = ""] = words;
    const next = command.commands.find((one) => [one.name(), ...one.aliases()].includes(name));
    if (next === undefined) return name;
    command = next;
    words.shift();
  }
  const options = command.options.flatMap(({ long, short }) => [long, short]);
  return words.find((word) => word.startsWith("-") && word !== "-" && !options.includes(word));
}
