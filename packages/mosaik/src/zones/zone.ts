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
  ConsumerFrom,
  ProduceOptions,
  Producer,
  StreamDefinition,
  StreamStart,
  Streams,
} from "@mosaik/streams";
import {
  encryptedCodecId,
  functionPolicy,
  streamPolicy,
  type ZoneDefinition,
} from "./define-zone.ts";
import type { ZoneMembership } from "./membership.ts";

/** A zone that this node is a member of. {@link Zones.join} creates it. */
export class Zone implements Disposable {
  /** The definition that was joined. */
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
   * Produces a stream in the zone. It works like `node.streams.produce()`, but encrypts the items
   * and sends them only to peers that the zone's rules allow.
   *
   * @throws The errors of `node.streams.produce()`.
   * @example
   * ```ts
   * const orders = zone.produce(Orders);
   * orders.trySend("a book");
   * ```
   */
  produce<Item, Input = Item>(
    stream: StreamDefinition<Item, Input>,
    options: ProduceOptions<NoInfer<Input>> = {},
  ): Producer<Item, Input> {
    return this.#services.streams.produce(this.stream(stream), options);
  }

  /**
   * Consumes a stream in the zone. It works like `node.streams.consume()`, but accepts items only
   * from members that may produce, and decrypts them.
   *
   * @throws The errors of `node.streams.consume()`.
   * @example
   * ```ts
   * async function printOrders() {
   *   for await (const order of zone.consume(Orders)) console.log(order);
   * }
   * ```
   */
  consume<Item, Start extends StreamStart = "latest">(
    stream: StreamDefinition<Item, never>,
    options: ConsumeOptions<Item, Start> = {},
  ): ConsumerFrom<Item, Start> {
    return this.#services.streams.consume(this.stream(stream), options);
  }

  /**
   * Serves a function in the zone. It works like `node.functions.serve()`, but only for members
   * that may call.
   *
   * @throws The errors of `node.functions.serve()`.
   * @example
   * ```ts
   * zone.serve(Balance, (account) => (account === "shop" ? 42 : 0));
   * ```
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
   * Calls a function in the zone. It works like `node.functions.call()`, but only uses members that
   * may serve.
   *
   * @throws The errors of `node.functions.call()`.
   * @example
   * ```ts
   * const balanceOf = (account: string) => zone.call(Balance, account);
   * ```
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
   * Returns a stream's definition with the zone's rules and this node's keys. Pass it to other
   * services, as in `streams.work(zone.stream(Orders), handler, { group })`.
   */
  stream<Item, Input = Item>(
    definition: StreamDefinition<Item, Input>,
  ): StreamDefinition<Item, Input> {
    const { codec, name } = definition;
    const allow = streamPolicy(this.definition.rules, definition.allow);
    const encrypted = this.#encrypted(codec, `stream ${name}`);
    return { ...definition, codec: encrypted, sensitive: true, allow };
  }

  /**
   * Returns a function's definition with the zone's rules, for use with other services. Repeated
   * calls return the same rule objects, so that cached decisions about peers stay valid.
   */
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
   * Encrypts bytes for the members of the zone, such as a collection value that other nodes
   * replicate. The result is 48 bytes longer than the input, and differs at every call.
   *
   * @param purpose - A label for what the bytes are. {@link Zone.decrypt} needs the same label.
   * @example
   * ```ts
   * const encrypted = zone.encrypt(new TextEncoder().encode("DE89 3704"), "accounts");
   * const iban = new TextDecoder().decode(zone.decrypt(encrypted, "accounts"));
   * ```
   */
  encrypt(bytes: Uint8Array, purpose: string): Uint8Array {
    return this.#membership.keys.encrypt(bytes, `value ${purpose}`);
  }

  /**
   * Decrypts bytes that any member has encrypted with {@link Zone.encrypt}.
   *
   * @throws `NOT_ALLOWED` if this node does not have the key.
   * @throws `VERIFICATION_FAILED` if the bytes were changed, or were encrypted for another purpose.
   */
  decrypt(bytes: Uint8Array, purpose: string): Uint8Array {
    return this.#membership.keys.decrypt(bytes, `value ${purpose}`);
  }

  /**
   * Leaves the zone, after which the other members switch to a new key. Close the zone's producers,
   * consumers and served functions first. Calling it again does nothing.
   */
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
