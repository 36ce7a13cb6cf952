// During an upgrade, an operator's command line has one release, and the nodes may have the other.
// A command must find healthy nodes healthy, and must also see what is wrong with them.
import { deepStrictEqual, match, strictEqual } from "node:assert";
import { join } from "node:path";
import { defineMap, defineStream } from "mosaik";
import { z } from "zod";
import type { ProgramContext } from "../actor.ts";
import type { Cast, Stage } from "../stage.ts";

const Settings = defineMap("settings", { schema: z.string() });
const Served = defineStream("served", { schema: z.number() });
const Unserved = defineStream("unserved", { schema: z.number() });

const exitCodes = { healthy: 0, unhealthy: 7 } as const;

/** What this scene reads of `status --json`. */
const Status = z.object({
  problems: z.array(z.object({ title: z.string() })),
  groups: z.array(z.object({ name: z.string(), voters: z.number(), present: z.number() })),
});
/** What this scene reads of `doctor --json`. */
const Doctor = z.object({
  findings: z.array(z.object({ check: z.string(), level: z.string(), text: z.string() })),
});

export function title({ one, other }: Cast): string {
  return `can-stop, doctor and status of ${other.name} read the nodes of ${one.name}`;
}

export async function play(stage: Stage, { one, other }: Cast): Promise<void> {
  const startDataNode = (name: string) =>
    stage.start(one, { tags: [`name=${name}`], dir: join(stage.folder, name), founders: 3 });
  await startDataNode("data-1");
  await startDataNode("data-2");
  const lastDataNode = await startDataNode("data-3");
  const client = await stage.start(one);
  await client.run(useNetwork);

  /** Runs a command, and returns its result or its error. */
  async function mosaik(exitCode: number, ...args: readonly string[]): Promise<string> {
    const { stdout, stderr, ...result } = await stage.command(other, ...args);
    const message = `mosaik ${args.join(" ")} has exited with ${result.exitCode}:\n${stdout}${stderr}`;
    strictEqual(result.exitCode, exitCode, message);
    return stdout || stderr;
  }

  /** Expects a verdict of both commands, and returns the text of the problems that each has found. */
  async function expectVerdict(exitCode: number, present: number): Promise<string[]> {
    const { problems, groups } = Status.parse(JSON.parse(await mosaik(exitCode, "status")));
    deepStrictEqual(
      groups.filter(({ name }) => name === "mosaik/keyspace"),
      [{ name: "mosaik/keyspace", voters: 3, present }],
    );
    const { findings } = Doctor.parse(JSON.parse(await mosaik(exitCode, "doctor")));
    const failures = findings.filter(({ check, level }) => check === "network" && level !== "ok");
    return [
      problems.map(({ title }) => title).join("\n"),
      failures.map(({ text }) => text).join("\n"),
    ];
  }

  await stage.eventually(async () => {
    deepStrictEqual(await expectVerdict(exitCodes.healthy, 3), ["", ""]);
  });
  await mosaik(exitCodes.healthy, "data", "can-stop", "data-1", "--timeout", "1m");

  await client.run(waitForProducer);
  await lastDataNode.stop("kill");
  await stage.eventually(async () => {
    for (const problems of await expectVerdict(exitCodes.unhealthy, 2)) {
      match(problems, /data-3/);
      match(problems, /unserved/);
    }
  });
  await stage.eventually(async () => {
    const refusal = await mosaik(
      exitCodes.unhealthy,
      "data",
      "can-stop",
      "data-1",
      "--timeout",
      "5s",
    );
    match(refusal, /data-3/);
  });
}

/** Gives the diagnostics of the store and of streams something to report. */
export async function useNetwork({ node }: ProgramContext): Promise<void> {
  const settings = await node.open(Settings);
  await settings.set("theme", "dark");
  node.streams.produce(Served);
  node.streams.consume(Served);
}

/** Consumes a stream that nobody produces, which is a problem. */
export function waitForProducer({ node }: ProgramContext): void {
  node.streams.consume(Unserved);
}
