// The general advice for a refusal is to add a key. A user who has passed that key needs other advice.

import { type ErrorDetail, isMosaikError } from "@mosaik/primitives";
import { quoteForShell } from "@mosaik/primitives/internal";
import type { InspectFlags } from "../config/options.ts";
import { CliError } from "../errors.ts";

/** Gives a refusal a hint that does not advise an option which the command already has. */
export function withFittingHint(error: unknown, options: Partial<InspectFlags>): unknown {
  if (!isMosaikError(error) || (error instanceof CliError && error.hint !== undefined))
    return error;
  const { code, message, detail, data } = error;
  const hint = hintAfter(detail, options);
  if (hint === undefined || detail === undefined) return error;
  return new CliError(code, message, { cause: error, detail, data, hint });
}

/** Repeats the name that a peer of another network has refused, so that a typing error can be seen. */
export function withNetworkName(error: unknown, network: string): unknown {
  if (!isMosaikError(error) || error.detail !== "different-network") return error;
  const { code, detail, data } = error;
  const message = `the peer belongs to another network than '${network}': check the network name of both`;
  return new CliError(code, message, { cause: error, detail, data });
}

/** The advice for nodes that refuse the read key which was given. */
export const wrongReadKeyHint =
  "the given read key is not that of the node: use the one that it was started with";

/** The advice for nodes that do not trust the key in `--authority-key`. */
export function untrustedAuthorityHint(file: string): string {
  return `start the nodes with the peer id of that key in --authority or \`authorities\`; to print the id, run mosaik id peer ${quoteForShell(file.replace(/^-(?=.)/, "./-"))}`;
}

function hintAfter(
  detail: ErrorDetail | undefined,
  options: Partial<InspectFlags>,
): string | undefined {
  const { authorityKey, ticketFile } = options;
  const untrusted = authorityKey === undefined ? undefined : untrustedAuthorityHint(authorityKey);
  const checkTicket =
    ticketFile &&
    "check that the ticket is for the key in --key-file, has not expired, and has the class, the grant and the issuer that the nodes ask for: mosaik tickets inspect TOKEN";
  switch (detail) {
    case "diagnostics-grant":
      return untrusted ?? checkTicket;
    case "diagnostics-key":
      return (options.readKey ?? options.readKeyFile ?? options.readKeyEnv)
        ? wrongReadKeyHint
        : untrusted;
    case "not-admitted":
      if (authorityKey === undefined || checkTicket) return checkTicket;
      return "this authority does not issue the tickets for joining: pass your own key and its ticket with --key-file and --ticket-file";
    case "wrong-secret":
      return (options.secret ?? options.secretFile ?? options.secretEnv)
        ? "the given secret is not that of the nodes; to see where it comes from, run mosaik config show --sources"
        : undefined;
    default:
      return undefined;
  }
}
