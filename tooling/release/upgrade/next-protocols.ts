// The protocols of a made-up next release, see `next-release.ts`.
import { defineProtocol as definePresent } from "../../../packages/transport/src/protocol.ts";

export * from "../../../packages/transport/src/protocol.ts";

/**
 * Defines the next version of a protocol, as a release does that has changed it. The present version is still
 * spoken, for nodes that are not upgraded yet. The version of the groups' protocol is their feature level too.
 */
export const defineProtocol: typeof definePresent = (name, options) =>
  definePresent(name, { ...options, version: options.version + 1, oldest: options.version });
