// Turns the sources of the working tree into a made-up next release. Node.js loads this file before a member's
// program, and from then on all packages define their protocols through `next-protocols.ts`.
import { registerHooks } from "node:module";

const original = import.meta.resolve("../../../packages/transport/src/protocol.ts");
const replacement = import.meta.resolve("./next-protocols.ts");

registerHooks({
  resolve(specifier, context, nextResolve) {
    const resolved = nextResolve(specifier, context);
    const isReplaced = resolved.url === original && context.parentURL !== replacement;
    return isReplaced ? { ...resolved, url: replacement } : resolved;
  },
});
