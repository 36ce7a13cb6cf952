import { resolve } from "node:path";
import type { CommandUnknownOpts as Command } from "@commander-js/extra-typings";
import { isMosaikError } from "@mosaik/primitives";
import { driftMs, formatRemedy } from "mosaik/internal";
import type { InspectFlags } from "../../config/options.ts";
import { openSources } from "../../config/sources.ts";
import type { Environment } from "../../environment.ts";
import { hintFor } from "../../error-pages.ts";
import { CliError, Exit, exitCodes } from "../../errors.ts";
import { withNode } from "../../network/join.ts";
import { completeAdvice } from "../../output/advice.ts";
import { Printer } from "../../output/printer.ts";
import { assessOnce } from "../status.ts";
import { copiesCheck } from "./copies-check.ts";
import { type Finding, failed, findingLines, passed, warning } from "./finding.ts";
import { filesCheck, folderCheck, listenCheck, webrtcCheck } from "./local-checks.ts";
import { checkNodeSettings, portChecks } from "./node-checks.ts";
import { foundersCheck, spaceChecks } from "./space-checks.ts";

/** Options of `doctor`. */
export type DoctorOptions = InspectFlags & { readonly dir?: string | undefined };

/** Checks this machine and the network for problems; exits with 7 if there are any. */
export async function doctor(
  environment: Environment,
  options: DoctorOptions,
  command: Command,
): Promise<void> {
  const printer = new Printer(environment, options);
  const sources = openSources(environment, options.context);
  const settings = checkNodeSettings(command, sources, environment.cwd);
  // As for a node, --listen overrides the variable.
  const nodeAddresses = options.listen === undefined ? settings.listen : [];
  const findings = [
    passed("runtime", `Node.js ${process.versions.node}`), // The command refuses to start on an older one.
    copiesCheck(environment.cwd),
    await webrtcCheck(),
    filesCheck(),
    ...settings.findings,
    ...(await Promise.all((options.listen ?? []).map((address) => listenCheck(address)))),
    ...(options.dir === undefined ? [] : [folderCheck(resolve(environment.cwd, options.dir))]),
  ];
  const canListen = findings.every(({ check, level }) => check !== "listen" || level === "ok");
  const { listen: _, ...dialling } = options;
  findings.push(
    ...(await checkNetwork(environment, canListen ? options : dialling, nodeAddresses)),
  );
  // Without a connection to the network, the node's ports have not been checked yet.
  if (!findings.some(({ check }) => check === "listen"))
    findings.push(...(await portChecks(nodeAddresses)));
  environment.signal.throwIfAborted();
  const shown = findings.map((one) =>
    one.remedy === undefined ? one : { ...one, remedy: completeAdvice(environment, one.remedy) },
  );
  if (printer.format === "table") printer.lines(findingLines(shown));
  else printer.list("findings", shown, [{ title: "LEVEL", of: ({ level }) => level }]);
  if (findings.some(({ level }) => level === "fail")) throw new Exit(exitCodes.unhealthy);
}

/**
 * Returns the health verdict on the network, which is the same as in `status`, `top` and the
 * inspector.
 */
async function checkNetwork(
  environment: Environment,
  options: DoctorOptions,
  nodeAddresses: readonly string[],
): Promise<Finding[]> {
  if (options.network === undefined) {
    return [
      warning("network", "no network given: only this machine was checked", "add --network NAME"),
    ];
  }
  const findings: Finding[] = [];
  try {
    await withNode(environment, options, async (session) => {
      const { summary, problems, groups, reports } = await assessOnce(
        environment,
        options,
        session,
      );
      findings.push(passed("seed", "connected to the network"));
      findings.push(...clockCheck(session.node.discovery.clock.wallMs));
      if (problems.length === 0) findings.push(passed("network", summary));
      for (const problem of problems) {
        const { severity, title, evidence } = problem;
        // Whatever makes `status` exit with 7 does so here too.
        const finding = severity === "notice" ? warning : failed;
        findings.push(finding("network", `${title}: ${evidence}`, formatRemedy(problem)));
      }
      const crowded = groups.filter(({ dependsOnOneHost }) => dependsOnOneHost);
      if (crowded.length > 0) {
        const names = crowded.map(({ name }) => name).join(", ");
        findings.push(
          warning(
            "hosts",
            `the loss of one host would stop writes to ${names}`,
            "in production, run each voter on a machine of its own",
          ),
        );
      }
      findings.push(...foundersCheck(reports));
      findings.push(...(await spaceChecks(session.node, session.deadline)));
      findings.push(...(await portChecks(nodeAddresses, session)));
    });
  } catch (error) {
    return [...findings, failure(error)];
  }
  return findings;
}

/** The verdict ignores the clock of a command, but the tickets that are issued or checked here depend on it. */
function clockCheck(seedsMs: number): Finding[] {
  const aheadMs = Date.now() - seedsMs;
  if (Math.abs(aheadMs) <= driftMs) return [];
  const difference = `${Math.round(Math.abs(aheadMs) / 1_000)} s ${aheadMs > 0 ? "ahead of" : "behind"}`;
  const text = `the clock of this machine is ${difference} that of its seeds`;
  return [warning("clock", text, "synchronize the wrong clock with NTP")];
}

function failure(error: unknown): Finding {
  if (!isMosaikError(error)) throw error;
  const own = error instanceof CliError ? error.hint : undefined;
  return failed("seed", `${error.message} (${error.code})`, own ?? hintFor(error));
}
