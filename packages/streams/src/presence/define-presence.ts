import { checkPolicy } from "@mosaik/discovery/internal";
import { type Codec, superjsonCodec } from "@mosaik/primitives";
import { checkDefineArguments, checkSchemas, type OptionNames } from "@mosaik/primitives/internal";
import { identify, type TopicFormat, type TopicOptions } from "../topics/define-topic.ts";
import type { TopicIdentity } from "../topics/rights.ts";

/**
 * A typed kind of presence. Nodes track an `Input` and readers get a `Metadata`; the two differ if the schema has
 * defaults or transforms.
 */
export interface PresenceDefinition<Metadata, Input = Metadata>
  extends TopicIdentity,
    TopicFormat<Metadata> {
  readonly kind: "presence";
  readonly codec: Codec<Metadata>;
  /** Exists only for the compiler, to carry the type that nodes track. */
  "~track"?(metadata: Input): void;
}

/**
 * Options of {@link definePresence}. `schema` and `codec` apply to the metadata. `allow.publish` says who may track, and
 * `allow.subscribe` who may list and watch.
 */
export type PresenceOptions<Metadata, Input = Metadata> = TopicOptions<Metadata, Input>;

const presenceOptions: OptionNames<PresenceOptions<never>> = {
  schema: true,
  codec: true,
  allow: true,
};

/**
 * Defines a kind of presence, such as the users who are online, and the type of its metadata.
 * Defining it starts nothing. Import the same definition on all nodes. A topic with the same name
 * is unrelated.
 *
 * In a network that requires tickets, a node without the grants `publish:presence:NAME` and `subscribe:presence:NAME`
 * sees only its own entries, and logs a warning.
 *
 * @throws `RangeError` if the name is empty, is longer than 128 characters, or contains `/` or `*`.
 * @example
 * ```ts
 * export const Online = definePresence("online", {
 *   schema: z.object({ name: z.string(), typing: z.boolean() }),
 * });
 * ```
 */
export function definePresence<Metadata = unknown, Input = Metadata>(
  name: string,
  options: PresenceOptions<Metadata, Input> = {},
): PresenceDefinition<Metadata, Input> {
  checkDefineArguments("definePresence", name, options, presenceOptions);
  checkPolicy("allow", options.allow, { publish: true, subscribe: true });
  checkSchemas(`the presence "${name}"`, options, ["schema"]);
  return {
    kind: "presence",
    name,
    id: identify("presence", name),
    codec: (options.codec ?? superjsonCodec) as Codec<Metadata>, // the schema, if any, checks the rest
    schema: options.schema,
    allow: options.allow,
  };
}
