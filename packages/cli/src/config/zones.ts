import { isId, nameWithoutZone } from "@mosaik/primitives/internal";
import { CliError } from "../errors.ts";

/** True if the name of a stream or function has the form `ZONE::NAME`. */
export function isInZone(name: string): boolean {
  return nameWithoutZone(name) !== name;
}

/**
 * Refuses a name in a zone, unless the user vouches for one peer. Only a full id will do, because
 * an outsider can take any name or tag, and can find a key with a short prefix.
 *
 * @throws `USAGE`
 */
export function checkZonePeer(
  name: string,
  peer: string | undefined,
  hint: string = peer === undefined
    ? "add --peer with the full id of a member"
    : `replace '${peer}' with all 64 digits of the member's id`,
): void {
  if (!isInZone(name) || (peer !== undefined && isId(peer))) return;
  const message = `'${name}' is in a zone, and the command line cannot tell its members from outsiders`;
  throw new CliError("USAGE", message, { hint });
}
