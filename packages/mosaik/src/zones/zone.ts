import type {
  CallOptions,
  DeclaredErrors,
  FunctionDefinition,
  FunctionHandler,
  Functions,
  ServedFunction,
  ServeOptions,
} from "@mosaik/functions";
import { type FunctionIdentity, functionId } from "@mosaik/functions/internal";
import { streamId } from "@mosaik/primitives";
import { nameInZone } from "@mosaik/primitives/internal";
import type {
  ConsumeOptions,
  ConsumerFrom,
  ProduceOptions,
  Producer,
  StreamDefinition,
  StreamStart,
  Streams,
} from "@mosaik/streams";
import { functionPolicy, streamPolicy, type ZoneDefinition } from "./define-zone.ts";

/**
 * Applies the rules and the prefix of a zone to streams and functions. {@link Zones.join} creates it.
 * It holds no resources, so there is nothing to close.
 */
export class Zone {
  /** The definition that was joined. */
  readonly definition: ZoneDefinition;
  readonly #services: { readonly streams: Streams; readonly functions: Functions };
  /** The names, ids and rules of functions in the zone, by their definitions. */
  readonly #functions = new WeakMap<object, Pick<FunctionIdentity, "name" | "id" | "allow">>();

  /** @internal */
  constructor(
    definition: ZoneDefinition,
    services: { readonly streams: Streams; readonly functions: Functions },
  ) {
    this.definition = definition;
    this.#services = services;
  }

  /**
   * Produces a stream in the zone. It works like `node.streams.produce()`, but sends the items
   * only to peers that the zone's rules allow.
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
   * from members that may produce.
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
    handler: FunctionHandler<Input, NoInfer<Returned>>,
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
   * Returns a stream's definition with the zone's rules and prefix. Pass it to other
   * services, as in `streams.work(zone.stream(Orders), group, handler)`. Only members can fold a view of it.
   *
   * @throws `RangeError` if the definition is in a zone already.
   */
  stream<Item, Input = Item>(
    definition: StreamDefinition<Item, Input>,
  ): StreamDefinition<Item, Input> {
    const name = nameInZone(this.definition.name, definition.name);
    const allow = streamPolicy(this.definition.rules, definition.allow);
    return { ...definition, name, id: streamId(name), sensitive: true, allow };
  }

  /**
   * Returns a function's definition with the zone's rules and prefix, for use with other services.
   *
   * @throws `RangeError` if the definition is in a zone already.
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
    let inZone = this.#functions.get(definition);
    if (inZone === undefined) {
      const name = nameInZone(this.definition.name, definition.name);
      const allow = functionPolicy(this.definition.rules, definition.allow);
      inZone = { name, id: functionId(name, definition.version), allow };
      this.#functions.set(definition, inZone);
    }
    return { ...definition, ...inZone };
  }
}
