import type {
  CallOptions,
  DeclaredErrors,
  FunctionDefinition,
  FunctionPolicy,
  Functions,
  Handler,
  ServedFunction,
  ServeOptions,
} from "@mosaik/functions";
import { type Codec, fail, isMosaikError, MosaikError } from "@mosaik/primitives";
import type {
  ConsumeOptions,
  Consumer,
  ProduceOptions,
  Producer,
  StreamDefinition,
  Streams,
} from "@mosaik/streams";
import {
  encryptedCodecId,
  functionPolicy,
  streamPolicy,
  type ZoneDefinition,
} from "./define-zone.ts";
import type { ZoneMembership } from "./membership.ts";

/** A zone that this node is a member of. Created by `zones.join()`. */
export class Zone implements Disposable {
  readonly definition: ZoneDefinition;
  readonly #services: { readonly streams: Streams; readonly functions: Functions };
  readonly #membership: ZoneMembership;
  readonly #onClose: () => void;
  /** The rules of functions in the zone, by their definitions. */
  readonly #functions = new WeakMap<object, FunctionPolicy>();

  constructor(
    definition: ZoneDefinition,
    services: { readonly streams: Streams; readonly functions: Functions },
    membership: ZoneMembership,
    onClose: () => void,
  ) {
    this.definition = definition;
    this.#services = services;
    this.#membership = membership;
    this.#onClose = onClose;
  }

  /**
   * Produces a stream in the zone, as `streams.produce()` does: encrypted, for members that may consume.
   *
   * @throws as `streams.produce()`
   */
  produce<Item, Input = Item>(
    stream: StreamDefinition<Item, Input>,
    options: ProduceOptions = {},
  ): Producer<Item, Input> {
    return this.#services.streams.produce(this.stream(stream), options);
  }

  /**
   * Consumes a stream in the zone, as `streams.consume()` does, from members that may produce.
   *
   * @throws as `streams.consume()`
   */
  consume<Item>(
    stream: StreamDefinition<Item, never>,
    options: ConsumeOptions<Item> = {},
  ): Consumer<Item> {
    return this.#services.streams.consume(this.stream(stream), options);
  }

  /**
   * Serves a function to members that may call, as `functions.serve()` does.
   *
   * @throws as `functions.serve()`
   */
  serve<
    Input,
    Output,
    Errors extends DeclaredErrors,
    Given = Input,
    Returned = Output,
    Thrown = Errors,
  >(
    definition: FunctionDefinition<Input, Output, Errors, Given, Returned, Thrown>,
    handler: Handler<Input, NoInfer<Returned>>,
    options: ServeOptions = {},
  ): ServedFunction {
    return this.#services.functions.serve(this.function(definition), handler, options);
  }

  /**
   * Calls a function on a member that may serve, as `functions.call()` does.
   *
   * @throws as `functions.call()`
   */
  call<
    Input,
    Output,
    Errors extends DeclaredErrors,
    Given = Input,
    Returned = Output,
    Thrown = Errors,
  >(
    definition: FunctionDefinition<Input, Output, Errors, Given, Returned, Thrown>,
    input: NoInfer<Given>,
    options: CallOptions = {},
  ): Promise<Output> {
    return this.#services.functions.call(this.function(definition), input, options);
  }

  /**
   * The definition of a stream as it is in the zone, with its rules and the keys of this node: for services that read
   * the history of the stream.
   */
  stream<Item, Input = Item>(
    definition: StreamDefinition<Item, Input>,
  ): StreamDefinition<Item, Input> {
    const { codec, name } = definition;
    const allow = streamPolicy(this.definition.rules, definition.allow);
    const encrypted = this.#encrypted(codec, `stream ${name}`);
    return { ...definition, codec: encrypted, sensitive: true, allow };
  }

  /** The definition of a function with the rules of the zone: the same rules each time, so that decisions are kept. */
  function<
    Input,
    Output,
    Errors extends DeclaredErrors,
    Given = Input,
    Returned = Output,
    Thrown = Errors,
  >(
    definition: FunctionDefinition<Input, Output, Errors, Given, Returned, Thrown>,
  ): FunctionDefinition<Input, Output, Errors, Given, Returned, Thrown> {
    const known = this.#functions.get(definition);
    const allow = known ?? functionPolicy(this.definition.rules, definition.allow);
    this.#functions.set(definition, allow);
    return { ...definition, allow };
  }

  /**
   * Encrypts bytes for the members of the zone, such as a value of a collection that other nodes replicate. `purpose`
   * says what they are, and must be the same for {@link Zone.decrypt}. The result is 48 bytes longer, and another one
   * each time.
   */
  encrypt(bytes: Uint8Array, purpose: string): Uint8Array {
    return this.#membership.keys.encrypt(bytes, `value ${purpose}`);
  }

  /**
   * Decrypts bytes that a member has encrypted.
   *
   * @throws `NOT_ALLOWED` if this node does not have the key, or `VERIFICATION_FAILED` if the bytes were
   * changed, or encrypted for another purpose.
   */
  decrypt(bytes: Uint8Array, purpose: string): Uint8Array {
    return this.#membership.keys.decrypt(bytes, `value ${purpose}`);
  }

  /** Leaves the zone: the others change their key. Close what was produced, consumed and served first. Idempotent. */
  close(): void {
    this.#onClose();
  }

  [Symbol.dispose](): void {
    this.close();
  }

  #encrypted<Value>(codec: Codec<Value>, purpose: string): Codec<Value> {
    const { keys } = this.#membership;
    return {
      id: encryptedCodecId(codec, this.definition.id),
      encode: (value) => keys.encrypt(codec.encode(value), purpose),
      decode: (bytes) => {
        try {
          return codec.decode(keys.decrypt(bytes, purpose));
        } catch (cause) {
          const message = isMosaikError(cause) ? cause.message : "the item cannot be decrypted";
          return fail(new MosaikError("INVALID_VALUE", message, { detail: "malformed", cause }));
        }
      },
    };
  }
}
