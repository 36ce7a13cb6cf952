import { discovery } from "@mosaik/discovery";
import {
  type Codec,
  cborCodec,
  jsonCodec,
  rawCodec,
  streamId,
  superjsonCodec,
} from "@mosaik/primitives";
import { nameWithoutZone } from "@mosaik/primitives/internal";
import { defineStream, type StreamDefinition, type Streams, streams } from "@mosaik/streams";
import { composeNode } from "@mosaik/transport";
import type { InspectFlags } from "../../config/options.ts";
import { isInZone } from "../../config/zones.ts";
import type { Environment } from "../../environment.ts";
import { CliError } from "../../errors.ts";
import {
  type BaseInit,
  type CliNode,
  cliDiagnostics,
  type NodeSession,
} from "../../network/join.ts";
import { isPrintedId } from "../../network/names.ts";
import { matchStream, readStreams } from "./list.ts";

/** A node that can also produce and consume streams. */
type StreamNode = CliNode & { readonly streams: Streams };

/** Starts a node with streams. */
export function startStreamNode(init: BaseInit): Promise<StreamNode> {
  return composeNode({
    ...init,
    services: { discovery: discovery(), diagnostics: cliDiagnostics(), streams: streams() },
  });
}

/** The codecs by their names in options. */
export const codecs = {
  superjson: superjsonCodec,
  json: jsonCodec,
  cbor: cborCodec,
  raw: rawCodec,
} as const;

/** Options for the encoding of a stream. */
export interface StreamFormat {
  readonly codec?: keyof typeof codecs | undefined;
  readonly streamVersion?: number | undefined;
}

/**
 * Defines a stream by its name or id, without a schema. Codec and version come from the options, or else
 * from the nodes that produce or consume it, or else are the defaults.
 *
 * @throws `USAGE` if the nodes use an unknown codec.
 */
export async function definitionOf(
  environment: Environment,
  text: string,
  options: InspectFlags & StreamFormat,
  session: NodeSession<CliNode>,
): Promise<StreamDefinition<unknown>> {
  const { codec: chosen, streamVersion } = options;
  const isAllGiven = chosen !== undefined && streamVersion !== undefined && !isPrintedId(text);
  const found = isAllGiven
    ? undefined
    : matchStream(await readStreams(environment, options, session), text);
  // A node must not lead the command to another stream by reporting a false name.
  const reported = found !== undefined && streamId(found.name) === found.id ? found : undefined;
  const name = reported?.name ?? text;
  const codec = chosen === undefined ? codecOf(reported?.codec) : codecs[chosen];
  const version = streamVersion ?? reported?.version ?? 1;
  // Only the program that defines the stream knows the type of its items.
  const plain = defineStream(nameWithoutZone(name), { codec: codec as Codec<unknown>, version });
  return { ...plain, name, id: streamId(name), sensitive: isInZone(name) };
}

/**
 * The codec with an id. Default: superjson.
 *
 * @throws `USAGE` if the command line does not know it.
 */
export function codecOf(id: string | undefined): (typeof codecs)[keyof typeof codecs] {
  if (id === undefined) return superjsonCodec;
  const found = Object.values(codecs).find((codec) => codec.id === id);
  if (found !== undefined) return found;
  throw new CliError("USAGE", `unknown codec '${id}': the values cannot be read or written here`);
}
