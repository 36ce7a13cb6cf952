import { optionsFromEnv } from "mosaik";
import { expect, test } from "vitest";
import { createCommands } from "../src/commands/all-commands.ts";
import { withSubcommands } from "../src/config/options.ts";
import { openSources, variableOf } from "../src/config/sources.ts";
import type { Environment } from "../src/environment.ts";
import { invoke } from "./invoke.ts";

function environmentWith(env: Record<string, string>): Environment {
  const nowhere = "/no/such/folder";
  return { cwd: nowhere, env: { ...env, XDG_CONFIG_HOME: nowhere } } as unknown as Environment;
}

const options = createCommands(environmentWith({}))
  .filter((command) => command.name() === "node")
  .flatMap((command) => command.options);

/** These configure the command itself, and not its node. */
const ofTheCommand = [
  "CLOSE_TIMEOUT",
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
  ["MOSAIK_REPLICAS", "replicas", ["3", "5", "0", "1.5", "three"]],
  ["MOSAIK_MDNS", "mdns", ["true", "1", "false", "0", "off", "5354", "yes"]],
  ["MOSAIK_OPEN_NETWORK", "openNetwork", ["true", "1", "false", "0", "yes"]],
  ["MOSAIK_RELAY", "relay", ["true", "false", "0", "", "off"]],
  ["MOSAIK_ADMIT", "admit", [",", " "]],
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

test.each([
  ["90", 90_000],
  ["1500ms", 1_500],
  ["1.5m", 90_000],
  ["1h", 3_600_000],
])("both read MOSAIK_REPLACE_AFTER=%s, and other tuning is kept", (text, replaceAfterMs) => {
  const env = { MOSAIK_REPLACE_AFTER: text };
  const option = options.find(({ long }) => long === "--replace-after") ?? expect.unreachable();
  expect(openSources(environmentWith(env), undefined).find(option)?.value).toBe(replaceAfterMs);
  const { tuning } = optionsFromEnv({ network: "shop", tuning: { data: { group: {} } } }, env);
  expect(tuning).toEqual({ data: { group: {}, replaceAfterMs } });
});

test("optionsFromEnv() refuses the plural of each of its variables, and no variable of any command", {
  tags: "slow",
}, () => {
  const refusalOf = (name: string): unknown => {
    try {
      optionsFromEnv({ network: "shop" }, { [name]: "1" });
    } catch (error) {
      return /did you mean (\w+)/.exec(String(error))?.[1];
    }
    return undefined;
  };
  const own = options.map(variableOf).filter((name) => !ofTheCommand.includes(name.slice(7)));
  expect(own.map((name) => refusalOf(`${name}S`))).toEqual(own);
  const commands = createCommands(environmentWith({})).flatMap(withSubcommands);
  const all = commands.flatMap((command) => command.options.map(variableOf));
  // Whoever sets this one means the secret, and not the switch of `keygen`.
  expect(all.filter(refusalOf)).toEqual(["MOSAIK_NETWORK_SECRET"]);
});

test.each([
  ["MOSAIK_SEEDS", "MOSAIK_SEED"],
  ["MOSAIK_SECERT", "MOSAIK_SECRET"],
  ["MOSAIK_SECRETFILE", "MOSAIK_SECRET_FILE"],
  ["MOSAIK_AUTHORITIES", "MOSAIK_AUTHORITY"],
  ["MOSAIK_NETWORK_SECRET", "MOSAIK_SECRET"],
  ["mosaik_admit", "MOSAIK_ADMIT"],
])("both refuse %s, and do not show its value", async (name, meant) => {
  const env = { [name]: "hush" };
  expect(() => optionsFromEnv({ network: "shop" }, env)).toThrow(`did you mean ${meant}?`);
  const { exitCode, err } = await invoke(["status", "--network", "shop"], { env });
  expect(exitCode).toBe(2);
  expect(err).toContain(`did you mean ${meant}?`);
  expect(err).not.toContain("hush");
});

test("both ignore the variables of Kubernetes and of the application", async () => {
  const env = {
    MOSAIK_PORT: "tcp://10.0.0.7:4180",
    MOSAIK_PORT_4180_TCP_ADDR: "10.0.0.7",
    MOSAIK_SERVICE_HOST: "10.0.0.7",
    MOSAIK_DATA_PORT: "tcp://10.0.0.8:4180",
    MOSAIK_SEED_SERVICE_PORT: "4180",
    MOSAIK_DELAY: "5",
    MOSAIK_DB: "orders",
    MOSAIK_SECRET_ENV: "MOSAIK_NETWORK_SECRET",
    MOSAIK_NETWORK_SECRET: "7c1e9a40b35fd8266e04c7f1a9b28d53",
  };
  expect(optionsFromEnv({ network: "shop" }, env).secret).toBe(env.MOSAIK_NETWORK_SECRET);
  const { err } = await invoke(["status", "--network", "shop"], { env });
  expect(err).toContain("no seed was given");
});

test.each([
  ["MOSAIK_FOUNDERS", "founders", "3", 3],
  ["MOSAIK_REPLICAS", "replicas", "5", 5],
  ["MOSAIK_RELAY", "relay", "true", true],
  ["MOSAIK_QUOTA", "quotaBytes", "", undefined],
] as const)(
  "both ignore white space around %s, and a mark before it",
  (variable, name, text, value) => {
    const option = options.find((each) => variableOf(each) === variable) ?? expect.unreachable();
    for (const env of [{ [variable]: ` ${text}\r` }, { [`\uFEFF${variable}`]: text }]) {
      expect(optionsFromEnv({ network: "shop" }, env)[name]).toBe(value);
      expect(openSources(environmentWith(env), undefined).find(option)?.value).toBe(value);
    }
  },
);

test.each([
  ["MOSAIK_NETWORK", "shop ", 'MOSAIK_NETWORK is "shop\\u0020": remove the white space'],
  ["MOSAIK_NETWORK", "'shop'", `MOSAIK_NETWORK is "'shop'": remove the quotes`],
  ["MOSAIK_NETWORK", '"mosaik:hush"\r', "MOSAIK_NETWORK has quotes around its value"],
  ["MOSAIK_DIR", '"data"', "remove the quotes"],
  ["MOSAIK_FOUNDERS", '"3"', "MOSAIK_FOUNDERS has quotes around its value"],
  ["MOSAIK_TAG", '"a,b"', "MOSAIK_TAG has quotes around its value"],
  ["MOSAIK_SECRET", "\r", "empty"],
  ["\uFEFFMOSAIK_SEEDS", "a:1", "did you mean MOSAIK_SEED?"],
])("both refuse %s=%j", async (name, text, message) => {
  const env = { MOSAIK_NETWORK: "shop", [name]: text };
  expect(() => optionsFromEnv({}, env)).toThrow(message);
  const { exitCode, err } = await invoke(["node", "--listen", "127.0.0.1:0"], { env });
  expect([exitCode, err]).toEqual([2, expect.stringContaining(message)]);
  expect(err).not.toContain("hush");
});

test("a flag with white space around a network's name is refused too", async () => {
  const { err } = await invoke(["status", "--network", "shop\r"]);
  expect(err).toContain('--network is "shop\\r": remove the white space');
});
