import { countLeases, endLeases, type LeaseChoice } from "@mosaik/store/internal";
import type { ActFlags } from "../../config/options.ts";
import type { Environment } from "../../environment.ts";
import { CliError } from "../../errors.ts";
import { type ClientNode, type NodeSession, withNode } from "../../network/join.ts";
import { confirm } from "../../output/confirm.ts";
import { Printer } from "../../output/printer.ts";
import {
  chooseSpaces,
  connectToSpaces,
  describeSilent,
  type InspectedSpace,
  quoted,
} from "./data-nodes.ts";

/** Options of `data end-lease`. */
export type EndLeaseFlags = ActFlags & {
  readonly kind?: LeaseChoice["kind"] | undefined;
  readonly holder?: string | undefined;
  readonly space?: string | undefined;
  readonly force?: boolean | undefined;
};

/** Takes a lock, an election or a schedule from its holder, or the jobs of a queue from its workers. */
export async function endChosenLeases(
  environment: Environment,
  name: string,
  options: EndLeaseFlags,
): Promise<void> {
  const { kind = "lock", holder, force = false } = options;
  const printer = new Printer(environment, options);
  const subject = `the ${kind === "worker" ? "queue" : kind} '${name}'`;
  await withNode(environment, options, async (session) => {
    const { data } = session.node;
    const spaces = await connectToSpaces(environment, options, session, "act");
    const choice = { kind, name, force, ...(holder !== undefined && { peer: holder }) };
    const space =
      spaces.length > 1 || options.space
        ? await findSpace(session, chooseSpaces(spaces, options), choice, subject)
        : undefined;
    const question = force
      ? `take ${subject} from its holder now? The holder may go on working, and only fencing tokens protect its writes`
      : `end the lease on ${subject}?`;
    await confirm(environment, options, question);
    const ended = await endLeases(data, { ...choice, space }, { signal: session.deadline });
    if (ended === 0) {
      throw new CliError(
        "NOT_FOUND",
        `there is no such lease on ${subject}, so nothing has changed`,
        {
          hint: "check the name, --kind and --holder with: mosaik data locks",
        },
      );
    }
    const leases = `${ended === 1 ? "the lease" : `${ended} leases`} on ${subject}`;
    const text = force
      ? `ended ${leases}; until a former holder notices, only fencing tokens protect against it`
      : `revoked ${leases}; a lease passes on when its holder has been told, or when its time is over`;
    printer.one({ ...choice, space, ended }, () => [[{ text }]]);
  });
}

/** The one space that has such leases. Locks of the same name in two spaces are different locks. */
async function findSpace(
  session: NodeSession<ClientNode>,
  spaces: readonly InspectedSpace[],
  choice: LeaseChoice,
  subject: string,
): Promise<string | undefined> {
  const serving = spaces.filter(({ problem }) => problem === undefined).map(({ name }) => name);
  const wait = { signal: session.deadline };
  const counts = await Promise.all(
    serving.map((space) => countLeases(session.node.data, { ...choice, space }, wait)),
  );
  const found = serving.filter((_, at) => counts[at] !== 0);
  if (found.length > 1) {
    const message = `${subject} has leases in the spaces ${quoted(found)}, so nothing has changed`;
    throw new CliError("USAGE", message, { hint: "choose one with --space" });
  }
  const silent = spaces.filter(({ problem }) => problem !== undefined);
  if (found.length === 0 && silent.length > 0) {
    const message = `no lease on ${subject} was found, but ${silent.map(describeSilent).join("; ")}`;
    throw new CliError("NO_QUORUM", message, { hint: "mosaik data status" });
  }
  return found[0] ?? serving[0];
}
