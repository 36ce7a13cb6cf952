import { decodeHex } from "@mosaik/primitives/internal";
import { ed25519 } from "@mosaik/primitives/system";

/** The secret key with which the commands of tests operate nodes. */
export const authorityKey = "218ba46e5312d3b5c0a70bace4b4192287d6aa4ff919cf108a73684c7fafb231";

/** The `authorities` of the nodes that obey this key. */
export const authorities: readonly string[] = [ed25519.identity(decodeHex(authorityKey)).peer];
