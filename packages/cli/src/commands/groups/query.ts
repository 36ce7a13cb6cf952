import { queryMember } from "@mosaik/groups/internal";
import { isMosaikError } from "@mosaik/primitives";
import { parseTypedValue } from "@mosaik/store/internal";
import { readArgument } from "../../config/input.ts";
import { type InspectFlags, timeoutDefaultMs } from "../../config/options.ts";
import type { Environment } from "../../environment.ts";
import { CliError } from "../../errors.ts";
import { inspectToRead } from "../../network/inspect.ts";
import { withNode } from "../../network/join.ts";
import { findPeer } from "../../network/names.ts";
import { peerLabel } from "../../output/peer-label.ts";
import { notice, Printer } from "../../output/printer.ts";
import { printedValue, valueField } from "../../output/values.ts";
import { keeperOf } from "./snapshot.ts";
import { findGroup, instancesOf, readGroupViews } from "./views.ts";

/** Runs a query on one member of a group, and prints its answer. */
export async function queryGroup(
  environment: Environment,
  nameOrId: string,
  name: string,
  given: string | undefined,
  options: InspectFlags & { readonly from?: string },
): Promise<void> {
  const printer = new Printer(environment, options, "value");
  const input =
    given === undefined ? undefined : parseTypedValue(await readArgument(environment, given));
  await withNode(environment, options, async (session) => {
    const search = async (connectMs?: number) =>
      findGroup(await readGroupViews(environment, options, session, connectMs), nameOrId);
    // Any member can answer, so the search waits for slow or frozen nodes only if the others do not have the group.
    const quickMs = Math.ceil((options.timeout ?? timeoutDefaultMs) / 3);
    const group = await search(quickMs).catch(() => search());
    if (options.from === undefined && instancesOf(group).length > 1) {
      throw new CliError("USAGE", `'${group.name}' has several instances with different states`, {
        hint: "choose a member with --from, and see mosaik doctor",
      });
    }
    const peer =
      options.from === undefined
        ? keeperOf(group)
        : await findPeer(environment, options, session, options.from);
    await using inspection = await inspectToRead(environment, options, session, peer);
    const call = { group: group.id, name, input };
    const { value, position, online } = await queryMember(inspection, call, {
      signal: session.deadline,
    }).catch(withHint);
    if (!online) {
      const warning = `${peerLabel(peer)} is not in step with a leader, so its answer may be out of date`;
      notice(environment, options, warning);
    }
    if (value === undefined) notice(environment, options, "the query returned undefined");
    printer.whole({ ...valueField("value", value), position, online, peer }, printedValue(value));
  });
}

/** The usual hints for these codes are about other commands. */
const hints: Readonly<Record<string, string>> = {
  NOT_FOUND: "mosaik groups query --help",
  HANDLER_FAILED: "check the input, which reaches the query without validation",
  TOO_LARGE: "mosaik groups backup GROUP FILE",
  UNAVAILABLE: "ask another member with --from",
};

function withHint(cause: unknown): never {
  if (!isMosaikError(cause)) throw cause;
  const hint = hints[cause.code];
  throw hint === undefined ? cause : new CliError(cause.code, cause.message, { cause, hint });
}
