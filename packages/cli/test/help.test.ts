import { expect, test } from "vitest";
import { createCommands } from "../src/commands/all-commands.ts";
import { withSubcommands } from "../src/config/options.ts";
import { processEnvironment } from "../src/environment.ts";
import { commandNames } from "../src/output/wrap.ts";
import { createProgram } from "../src/program.ts";

const environment = processEnvironment(new AbortController().signal);

test("wrapping knows every command, and so breaks none", () => {
  const names = createCommands(environment).map((command) => command.name());
  expect(commandNames.toSorted()).toEqual(names.sort());
});

test("help fits into 80 columns, except for a single command", () => {
  let help = "";
  const stdout = Object.create(environment.stdout, {
    columns: { value: 80 },
    write: { value: (text: string) => (help += text) },
  });
  for (const command of withSubcommands(createProgram({ ...environment, stdout })))
    command.outputHelp();
  expect(help).toContain("Exit codes");
  expect(
    help.split("\n").filter((line) => line.length > 80 && !line.startsWith("mosaik ")),
  ).toEqual([]);
});
