import { type GroupSettings, groupTimings, lanTimings } from "@mosaik/groups";
import { ConfigureAction, settingsFromWire, settingsToWire } from "@mosaik/groups/internal";
import { MosaikError } from "@mosaik/primitives";
import type { ActFlags } from "../../config/options.ts";
import type { Environment } from "../../environment.ts";
import { inspectToWrite } from "../../network/inspect.ts";
import { withNode } from "../../network/join.ts";
import { refuseShortId } from "../../network/names.ts";
import { confirm } from "../../output/confirm.ts";
import { Printer, shortenId } from "../../output/printer.ts";
import { type GroupView, leaderOf, readGroup } from "./views.ts";

interface ConfigureFlags extends ActFlags {
  readonly timings?: "lan" | "default" | undefined;
  readonly voters?: number | undefined;
  readonly minVoters?: number | undefined;
}

/**
 * Changes a group's settings on all its members, and prints the settings. Without options, it only
 * prints them.
 */
export async function configureGroup(
  environment: Environment,
  nameOrId: string,
  options: ConfigureFlags,
): Promise<void> {
  const printer = new Printer(environment, options);
  const wanted = settingsOf(options);
  await withNode(environment, options, async (session) => {
    const group = await readGroup(environment, options, session, nameOrId);
    refuseShortId(nameOrId, group.name);
    if (Object.keys(wanted).length === 0) return print(printer, group, knownSettings(group));
    await confirm(environment, options, `change the settings of ${shortenId(group.id)}?`);
    const peer = leaderOf(group) ?? group.best.peer;
    await using inspection = await inspectToWrite(environment, options, session, peer);
    const request = { group: group.id, settings: settingsToWire(wanted) };
    const changed = await inspection.act(ConfigureAction, request, { signal: session.deadline });
    print(printer, group, settingsFromWire(changed));
  });
}

function settingsOf({ timings, voters, minVoters }: ConfigureFlags): Partial<GroupSettings> {
  return {
    ...(timings === "lan" && lanTimings),
    ...(timings === "default" && groupTimings),
    ...(voters !== undefined && { maxVoters: voters }),
    ...(minVoters !== undefined && { minVoters }),
  };
}

function knownSettings({ id, best }: GroupView): GroupSettings {
  const { settings } = best;
  if (settings !== undefined) return settingsFromWire(settings);
  const message = `the members of ${shortenId(id)} have not agreed on settings yet`;
  throw new MosaikError("TIMEOUT", message, { detail: "settings" });
}

function print(printer: Printer, { id }: GroupView, settings: GroupSettings): void {
  const { heartbeatMs, minElectionMs, maxElectionMs, demoteAfterMs, promoteAfterMs } = settings;
  printer.one({ group: id, ...settings }, () => [
    [{ text: `voters      ${settings.maxVoters}, at least ${settings.minVoters}` }],
    [{ text: `heartbeats  every ${heartbeatMs} ms` }],
    [{ text: `elections   after ${minElectionMs} to ${maxElectionMs} ms without a heartbeat` }],
    [
      {
        text: `votes       lost after ${demoteAfterMs} ms of silence, given after ${promoteAfterMs} ms`,
      },
    ],
  ]);
}
