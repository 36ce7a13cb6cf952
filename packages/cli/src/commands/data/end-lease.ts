import { endLeases, type LeaseChoice } from "@mosaik/store/tools";
import type { ActFlags } from "../../config/options.ts";
import type { Environment } from "../../environment.ts";
import { CliError } from "../../errors.ts";
import { withNode } from "../../network/join.ts";
import { confirm } from "../../output/confirm.ts";
import { Printer } from "../../output/printer.ts";
import { connectToData } from "./data-nodes.ts";

/** Options of `data end-lease`. */
export type EndLeaseFlags = ActFlags & {
  readonly kind?: LeaseChoice["kind"] | undefined;
  readonly holder?: string | undefined;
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
    const data = await connectToData(environment, options, session, "act");
    const question = force
      ? `take ${subject} from its holder now? The holder may go on working, and only fencing tokens protect its writes`
      : `end the lease on ${subject}?`;
    await confirm(environment, options, question);
    const choice = { kind, name, force, ...(holder !== undefined && { peer: holder }) };
    const ended = await endLeases(data, choice, { signal: session.deadline });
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
    printer.one({ ...choice, ended }, () => [[{ text }]]);
  });
}
