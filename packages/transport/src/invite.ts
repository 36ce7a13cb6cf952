import { defineMessage, MosaikError } from "@mosaik/primitives";
import { checkOptions, type OptionNames } from "@mosaik/primitives/internal";
import * as v from "valibot";
import { fromBase64Url, toBase64Url } from "./base64url.ts";
import { secretsMax } from "./config.ts";
import { checkSecrets } from "./secrets.ts";

/** The content of an invite, which tells a new node how to join a network. */
export interface Invite {
  /** The name of the network. */
  readonly network: string;
  /** The addresses of 1 to 16 running nodes. */
  readonly seeds: readonly string[];
  /**
   * The network's secret, if the invite includes it. During a rotation, there is one secret per
   * line.
   */
  readonly secret?: string | undefined;
  /** The key for reading the nodes' diagnostics, if the invite includes it. */
  readonly readKey?: string | undefined;
}

const inviteNames: OptionNames<Invite> = {
  network: true,
  seeds: true,
  secret: true,
  readKey: true,
};

const prefix = "mosaik:";
const keyLengthMax = 256;
const keyText = v.pipe(v.string(), v.maxLength(keyLengthMax));

const InviteMessage = defineMessage<Invite>("mosaik/invite", {
  maxBytes: 16_384,
  schema: v.object({
    network: v.pipe(v.string(), v.minLength(1), v.maxLength(256)),
    seeds: v.pipe(v.array(v.pipe(v.string(), v.maxLength(512))), v.minLength(1), v.maxLength(16)),
    secret: v.optional(v.pipe(v.string(), v.maxLength(secretsMax * (keyLengthMax + 1)))),
    readKey: v.optional(keyText),
  }),
});

/** True if the text begins with `mosaik:`. It does not check the rest: {@link parseInvite} does. */
export function isInvite(text: string): boolean {
  return text.trimStart().startsWith(prefix);
}

/**
 * Formats an invite as one line of text: `mosaik:` followed by base64url. It is not encrypted, so
 * **anyone who reads it learns the secret and the read key that it includes.**
 *
 * @throws `TOO_LARGE` if the content exceeds 16 KiB.
 * @example
 * ```ts
 * const invite = formatInvite({ network: "shop", seeds: ["db-1:4180", "db-2:4180"] });
 * ```
 */
export function formatInvite(invite: Invite): string {
  checkOptions("formatInvite()", invite, inviteNames);
  const bytes = InviteMessage.encode(invite);
  return prefix + toBase64Url(bytes);
}

/**
 * Parses an invite. Whitespace around it is ignored.
 *
 * @throws `INVALID_CONFIG` if the text is not a complete invite.
 * @example
 * ```ts
 * const { network, seeds } = parseInvite(node.invite());
 * ```
 */
export function parseInvite(text: string): Invite {
  const invite = decode(text.trim());
  if (invite !== undefined) return invite;
  throw new MosaikError(
    "INVALID_CONFIG",
    "not a valid invite: copy the whole line that begins with mosaik:",
    { detail: "invite" },
  );
}

function decode(text: string): Invite | undefined {
  const bytes = isInvite(text) ? fromBase64Url(text.slice(prefix.length)) : undefined;
  const decoded = bytes && InviteMessage.decode(bytes);
  return decoded?.ok ? decoded.value : undefined;
}

/**
 * Replaces the invites among the seeds with their addresses, and extracts the secret and the read
 * key that they include.
 *
 * @throws `INVALID_CONFIG` if an invite is malformed or is for another network. `RangeError` if a
 * secret is too short.
 */
export function resolveSeeds(init: {
  readonly network: string;
  readonly secret?: string | readonly string[];
  readonly seeds?: readonly string[];
}): {
  readonly seeds: readonly string[];
  readonly secrets: readonly string[];
  readonly readKey: string | undefined;
} {
  let { secret } = init;
  let readKey: string | undefined;
  const seeds = (init.seeds ?? []).flatMap((seed) => {
    if (!isInvite(seed)) return [seed];
    const invite = parseInvite(seed);
    if (invite.network !== init.network) {
      const message = `the invite is for the network "${invite.network}", and this node is in "${init.network}": use the same \`network\` on all nodes`;
      throw new MosaikError("INVALID_CONFIG", message, { detail: "invite" });
    }
    secret ??= invite.secret;
    readKey ??= invite.readKey;
    return invite.seeds;
  });
  return { seeds, secrets: checkSecrets(secret), readKey };
}
