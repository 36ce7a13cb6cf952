import { globSync, readFileSync } from "node:fs";
import { join, relative, resolve } from "node:path";
import { expect, test } from "vitest";
import { commandsIn, refusalOf } from "./command-line.ts";
import { rawValue, safeValue, textsOf } from "./texts.ts";

const root = resolve(import.meta.dirname, "../../../..");

/** The help names commands without advising a run, and the scripts of completion are for shells. */
const withoutHints = /cli\/src\/commands\/(all-commands|completion)\.ts$|\.test\.tsx?$/;

/** Texts that only look like commands. */
const lookalikes = [
  /gateway\/openapi\.ts: mosaik gateway$/, // the title of an API
  /postgres\/table\.ts: mosaik outbox( committing| notifying)?$/, // the keys of locks
  /sqlite-writer\.ts: mosaik data$/, // the name of a thread
  /operations\/prometheus\.ts: mosaik status shows it$/, // the description of a metric
];

function faultOf(command: string): string | undefined {
  if (command.includes(rawValue)) return "a value does not pass quoteForShell";
  if (new RegExp(`['"][^'" ]*${safeValue}`).test(command)) return "a value is quoted twice";
  return refusalOf(command);
}

function commandsOf(sources: ReadonlyMap<string, string>) {
  return textsOf(sources).flatMap(({ file, line, text }) =>
    commandsIn(text).map((command) => ({ file: relative(root, file), line, command })),
  );
}

test("every command in a hint, a remedy or a message parses, and its values are quoted", {
  tags: "slow",
}, () => {
  const sources = globSync("{packages,apps}/*/src/**/*.{ts,tsx}", { cwd: root })
    .filter((file) => !withoutHints.test(file))
    .map((file) => [join(root, file), readFileSync(join(root, file), "utf8")] as const)
    .filter(([, code]) => /mosaik [a-z]|quoteForShell|quoteArguments/.test(code));
  const commands = commandsOf(new Map(sources)).filter(
    ({ file, command }) => !lookalikes.some((one) => one.test(`${file}: ${command}`)),
  );
  expect(commands.length).toBeGreaterThan(150);
  const faults = commands.flatMap(({ file, line, command }) => {
    const fault = faultOf(command);
    return fault === undefined ? [] : `${file}:${line}: ${command}: ${fault}`;
  });
  expect([...new Set(faults)].join("\n")).toBe("");
});

// In these pieces of code, # stands for the dollar sign of a template.
test.each([
  ['"run mosaik data status, and look"', undefined],
  ['"see `mosaik groups log GROUP --limit COUNT` for more"', undefined],
  ["`mosaik groups log #{quoteForShell(name)} --limit #{count}`", undefined],
  ["`mosaik queues retry QUEUE #{names.map(quoteForShell).join(' ')}.`", undefined],
  ['"mosaik groups status"', "missing required argument"],
  ['"mosaik node --dir"', "argument missing"],
  ['"mosaik queues"', "lacks a subcommand"],
  ['"run mosaik stats"', "unknown command"],
  ['"mosaik data status shows it"', "too many arguments"],
  ['"mosaik queues jobs QUEUE --state lost"', "Allowed choices"],
  ['"mosaik data status" + (count > 1 ? " --all" : "")', "unknown option"],
  ["`mosaik queues jobs #{name}`", "does not pass quoteForShell"],
  ["`mosaik data recover#{flag}`", "does not pass quoteForShell"],
  ["`mosaik queues jobs '#{quoteForShell(name)}'`", "quoted twice"],
])("the check finds in %s: %s", (code, expected) => {
  const source = `
    declare const name: string, names: string[], count: number;
    const flag = " --space " + name;
    export const hint = ${code.replaceAll("#", "$")};`;
  const commands = commandsOf(new Map([[join(root, "example.ts"), source]]));
  expect(commands).not.toEqual([]);
  const [fault] = commands.flatMap(({ command }) => faultOf(command) ?? []);
  expect(fault).toEqual(expected && expect.stringContaining(expected));
});
