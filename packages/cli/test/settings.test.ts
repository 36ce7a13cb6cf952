import { mkdtempSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { type InvokeOptions, invoke } from "./invoke.ts";

async function settings(args: readonly string[], options: InvokeOptions): Promise<unknown> {
  const { exitCode, out, err } = await invoke(["config", "show", "--json", ...args], options);
  expect({ exitCode, err }).toEqual({ exitCode: 0, err: "" });
  const { settings: rows }: { settings: { name: string; value: unknown; source: string }[] } =
    JSON.parse(out);
  return Object.fromEntries(rows.map(({ name, value, source }) => [name, [value, source]]));
}

describe("sources of settings", () => {
  const cwd = mkdtempSync(join(tmpdir(), "mosaik-settings-"));
  writeFileSync(
    join(cwd, "mosaik.config.json"),
    JSON.stringify({ network: "of the file", seed: ["a:1", "b:2"], mdns: true, timeout: "3s" }),
  );

  test("the config file has the lowest precedence", async () => {
    expect(await settings([], { cwd })).toMatchObject({
      network: ["of the file", "mosaik.config.json"],
      seed: [["a:1", "b:2"], "mosaik.config.json"],
      mdns: [true, "mosaik.config.json"],
      timeout: [3_000, "mosaik.config.json"],
    });
  });

  test("the environment overrides it, and the command line overrides both", async () => {
    const env = { MOSAIK_NETWORK: "of the environment", MOSAIK_SEED: "c:3,d:4", MOSAIK_MDNS: "0" };
    expect(await settings(["--network", "of the line"], { cwd, env })).toMatchObject({
      network: ["of the line", "command line"],
      seed: [["c:3", "d:4"], "MOSAIK_SEED"],
      mdns: [false, "MOSAIK_MDNS"],
    });
  });

  test("what the transport reads from MOSAIK_MDNS is not a value of --mdns", async () => {
    for (const value of ["off", "45353"]) {
      const shown = await settings([], { env: { MOSAIK_MDNS: value } });
      expect(shown).not.toMatchObject({ mdns: [expect.anything(), "MOSAIK_MDNS"] });
    }
  });

  test("a secret is hidden, and only one of its options counts", { tags: "slow" }, async () => {
    const env = { MOSAIK_SECRET: "from the environment" };
    const shown = await settings(["--secret-file", "x"], { cwd, env });
    expect(shown).toMatchObject({ secretFile: ["x", "command line"] });
    expect(shown).not.toHaveProperty("secret");
    expect(await settings([], { cwd, env })).toMatchObject({
      secret: ["[secret]", "MOSAIK_SECRET"],
    });
  });

  test("an invalid value is an error that names its source", async () => {
    const env = { MOSAIK_TIMEOUT: "soon" };
    const { exitCode, err } = await invoke(["config", "show"], { env });
    expect(exitCode).toBe(2);
    expect(err).toContain(
      "error[INVALID_CONFIG]: invalid value 'soon' for --timeout in MOSAIK_TIMEOUT",
    );
  });

  test("a required option can come from the environment", async () => {
    writeFileSync(join(cwd, "key"), "1".repeat(64));
    const env = { MOSAIK_ISSUER_KEY: "key", MOSAIK_NETWORK: "shop" };
    const issued = await invoke(["tickets", "issue", "--class", "a", "--any"], { cwd, env });
    expect(issued).toMatchObject({ exitCode: 0, err: "" });
    const missing = await invoke(["tickets", "issue", "--any", "--class", "a"], { cwd });
    expect(missing.err).toContain("error[USAGE]: missing required option --issuer-key");
  });

  test("a misspelt field of the config file is refused, and a field of another command is not", async () => {
    const cwd = mkdtempSync(join(tmpdir(), "mosaik-settings-"));
    const withConfig = (config: object) => {
      writeFileSync(join(cwd, "mosaik.config.json"), JSON.stringify(config));
      return invoke(["version"], { cwd });
    };
    expect((await withConfig({ admitt: "key" })).err).toContain(
      'error[INVALID_CONFIG]: mosaik.config.json has no option "admitt": did you mean "admit"?',
    );
    expect(await withConfig({ admit: "key" })).toMatchObject({ exitCode: 0, err: "" });
  });

  test("errors are JSON if any source requests it", async () => {
    const args = ["context", "show", "nothing"];
    const asJson = mkdtempSync(join(tmpdir(), "mosaik-settings-"));
    writeFileSync(join(asJson, "mosaik.config.json"), JSON.stringify({ output: "json" }));
    for (const options of [
      { env: { MOSAIK_JSON: "1" } },
      { env: { MOSAIK_OUTPUT: "ndjson" } },
      { cwd: asJson },
    ]) {
      const { err } = await invoke(args, options);
      expect(JSON.parse(err)).toMatchObject({ v: 1, error: { code: "NOT_FOUND" } });
    }
    const table = await invoke([...args, "--output", "table"], { env: { MOSAIK_OUTPUT: "json" } });
    expect(table.err).toContain("error[NOT_FOUND]: ");
    const early = await invoke(["nothing"], { env: { MOSAIK_JSON: "1" } });
    expect(JSON.parse(early.err)).toMatchObject({ error: { code: "USAGE" } });
  });

  test("a repeatable flag is a number in the environment", async () => {
    const env = { MOSAIK_VERBOSE: "2" };
    expect(await settings([], { env })).toMatchObject({ verbose: [2, "MOSAIK_VERBOSE"] });
    expect(await settings(["-vv"], {})).toMatchObject({ verbose: [2, "command line"] });
  });

  test("a secret as a plain argument works, with a warning", async () => {
    const { exitCode, out, err } = await invoke(["config", "show", "--secret", "hush hush hush"]);
    expect(exitCode).toBe(0);
    expect(err).toContain("--secret-file");
    expect(out + err).not.toContain("hush");
  });

  test("a secret in an invite works, with a warning", { tags: "slow" }, async () => {
    writeFileSync(join(cwd, "secret"), "hush hush hush hush");
    const make = ["tickets", "invite", "-n", "weather", "-s", "192.0.2.1:1"];
    const plain = (await invoke(make, { cwd })).out.trim();
    const secret = ["--with-secret", "--secret-file", "secret"];
    const carrying = (await invoke([...make, ...secret], { cwd })).out.trim();
    const warning = "warning: the secret in this invite is visible in process lists";
    expect(await invoke(["config", "show", "-n", plain])).toMatchObject({ exitCode: 0, err: "" });
    for (const args of [
      ["config", "show", "-n", carrying],
      ["tickets", "inspect", carrying],
    ]) {
      const { exitCode, err } = await invoke(args);
      expect({ exitCode, err }).toEqual({ exitCode: 0, err: expect.stringContaining(warning) });
    }
    const quiet = await invoke(["config", "show"], { env: { MOSAIK_NETWORK: carrying } });
    expect(quiet).toMatchObject({ exitCode: 0, err: "" });
  });
});

test.each(["--secret-file", "--secret-env"])(
  "a secret that is given to %s is not repeated in the error",
  async (option) => {
    const secret = "9f3c1a7be04d5268c1f07a93d6e2b845";
    const { err } = await invoke(["data", "status", "--network", "shop", option, secret], {});
    expect(err).toContain("but got what seems to be a secret");
    expect(err).not.toContain(secret);
  },
);
