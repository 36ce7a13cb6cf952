import { MosaikError } from "@mosaik/primitives";

/**
 * The signature of a machine: its first version and the ids of its codecs. Errors show it as it is,
 * but logs and backups store it too, so its wording must never change.
 */
export function signatureOf(version: number, commandCodec: string, resultCodec: string): string {
  return `version ${version} (codecs ${JSON.stringify(commandCodec)} and ${JSON.stringify(resultCodec)})`;
}

/** The error of a machine with the signature `own`, if a folder or a member has a state with the signature `held`. */
export function cannotContinue(holder: string, held: string, own: string): MosaikError {
  const message =
    `${holder} holds a state that began with ${held}, but this definition of the machine begins with ${own}. ` +
    "The state is unchanged. To continue it, keep the codecs, and give each new `version` the one before it as " +
    "`previous`. To start empty, use another name";
  return new MosaikError("INCOMPATIBLE", message, { detail: "machine", data: { held, own } });
}
