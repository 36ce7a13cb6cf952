import { optionsFromEnv } from "mosaik";
import { expect, test } from "vitest";
import { createCommands } from "../src/commands/all-commands.ts";
import { openSources, variableOf } from "../src/config/sources.ts";
import type { Environment } from "../src/environment.ts";

function environmentWith(env: Record<string, string>): Environment {
  const nowhere = "/no/such/folder";
  return { cwd: nowhere, env: { ...env, XDG_CONFIG_HOME: nowhere } } as unknown as Environment;
}

const options = createCommands(environmentWith({}))
  .filter((command) => command.name() === "node")
  .flatMap((command) => command.options);

/** These configure the command itself, and not its node. */
const ofTheCommand = [
  "COLOR",
  "CONTEXT",
  "HEALTH",
  "JSON",
  "LOG_FORMAT",
  "METRICS",
  "OUTPUT",
  "QUIET",
  "TIMEOUT",
  "VERBOSE",
];

test("optionsFromEnv() reads exactly the variables with which `mosaik node` configures its node", () => {
  const read = new Set(ofTheCommand.map((name) => `MOSAIK_${name}`));
  const env = new Proxy({}, { get: (_, name) => void read.add(String(name)) });
  optionsFromEnv({ network: "shop" }, env);
  expect([...read].sort()).toEqual(options.map(variableOf).sort());
});

test.each([
  ["MOSAIK_QUOTA", "quotaBytes", ["64", "3k", "500M", "20G", "20Gi", "3Ki", "20g", "1.5G", "-1"]],
  ["MOSAIK_FOUNDERS", "founders", ["3", "a,b", "a, b", "a", "0", "1.5", "a,,b"]],
  ["MOSAIK_MDNS", "mdns", ["true", "1", "false", "0", "off", "5354", "yes"]],
  ["MOSAIK_SEED", "seeds", ["a:1", "a:1,b:2", "a:1, b:2,", ",", ""]],
] as const)("both read the same values from %s", (variable, name, texts) => {
  const option = options.find((each) => variableOf(each) === variable);
  const outcomeOf = (read: () => unknown): unknown => {
    try {
      return read();
    } catch (error) {
      return Reflect.get(Object(error), "code");
    }
  };
  for (const text of texts) {
    const env = { [variable]: text };
    const sources = openSources(environmentWith(env), undefined);
    expect(
      outcomeOf(() => optionsFromEnv({ network: "shop" }, env)[name]),
      text,
    ).toEqual(outcomeOf(() => option && sources.find(option)?.value));
  }
});
