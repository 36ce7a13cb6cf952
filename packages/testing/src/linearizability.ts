/** One operation in a history, as its client observed it. */
export interface ClientOperation<Input, Output> {
  /** The number of the client. */
  readonly client: number;
  /** What the client asked for. */
  readonly input: Input;
  /**
   * When the operation was called. Use any unit, as long as the whole history uses the same unit.
   */
  readonly calledAt: number;
  /**
   * When the operation returned. Omit it if the operation never returned, or its outcome is
   * unknown.
   */
  readonly returnedAt?: number;
  /** The result. It is ignored if `returnedAt` is missing. */
  readonly output?: Output;
}

/** The sequential specification of the object under test. */
export interface SequentialModel<State, Input, Output> {
  /** The state before the first operation. */
  readonly initial: State;
  /**
   * Returns the state after an operation, or `undefined` if the operation cannot return this output
   * in this state. If the output is unknown, `output` is `undefined`, and any output must be
   * allowed.
   */
  step(
    state: State,
    input: Input,
    output: Output | undefined,
  ): { readonly next: State } | undefined;
  /** Returns a string that is the same for equal states, and different for different states. */
  key(state: State): string;
}

/** The result of {@link checkLinearizable}. */
export type Linearizability<Input, Output> =
  /** Some order of the operations explains what they returned. */
  | { readonly state: "linearizable" }
  /** No order of the operations explains what they returned. */
  | { readonly state: "violated"; readonly stuckAt: ClientOperation<Input, Output> }
  /** The search gave up after `maxSteps` steps. */
  | { readonly state: "undecided" };

interface HistoryNode<Input, Output> {
  readonly operation: ClientOperation<Input, Output>;
  readonly at: number;
  /** For a call, the node of its return. It is `undefined` in a return. */
  readonly returns: HistoryNode<Input, Output> | undefined;
  readonly number: number;
  previous: HistoryNode<Input, Output> | undefined;
  following: HistoryNode<Input, Output> | undefined;
}

/**
 * Checks whether a history is linearizable, which means that its operations could have happened one
 * after the other, each at some moment between its call and its return. An operation that never
 * returned may have happened at any later moment, or not at all. This is the algorithm of Wing and
 * Gong, with Lowe's cache of visited states.
 *
 * @param maxSteps - The number of steps after which the search gives up. Default: two million.
 * @example
 * ```ts
 * // The read starts after the write has finished, but still returns the old value.
 * const verdict = checkLinearizable(registerModel(0), [
 *   { client: 1, input: { kind: "write", value: 1 }, calledAt: 0, returnedAt: 1, output: undefined },
 *   { client: 2, input: { kind: "read" }, calledAt: 2, returnedAt: 3, output: 0 },
 * ]);
 * console.log(verdict.state); // violated
 * ```
 */
export function checkLinearizable<State, Input, Output>(
  model: SequentialModel<State, Input, Output>,
  history: readonly ClientOperation<Input, Output>[],
  maxSteps = 2_000_000,
): Linearizability<Input, Output> {
  const head = linked(history);
  const taken = new Uint32Array((history.length >> 5) + 1);
  const seen = new Set<string>();
  const stack: { call: HistoryNode<Input, Output>; state: State }[] = [];
  let mustReturn = history.filter((operation) => operation.returnedAt !== undefined).length;
  let state = model.initial;
  let node = head.following;
  for (let steps = 0; mustReturn > 0; steps++) {
    if (steps > maxSteps) return { state: "undecided" };
    const { operation, returns } = node ?? {};
    if (node && operation && returns) {
      const known = operation.returnedAt !== undefined;
      const after = model.step(state, operation.input, known ? operation.output : undefined);
      flip(taken, node.number);
      const key = after && `${taken.join()}|${model.key(after.next)}`;
      if (after && key !== undefined && !seen.has(key)) {
        seen.add(key);
        stack.push({ call: node, state });
        state = after.next;
        lift(node, returns);
        if (known) mustReturn--;
        node = head.following;
      } else {
        flip(taken, node.number);
        node = node.following;
      }
      continue;
    }
    const last = stack.pop();
    if (!last) return { state: "violated", stuckAt: operation ?? firstOf(history) };
    state = last.state;
    flip(taken, last.call.number);
    unlift(last.call);
    if (last.call.operation.returnedAt !== undefined) mustReturn++;
    node = last.call.following;
  }
  return { state: "linearizable" };
}

function firstOf<Input, Output>(
  history: readonly ClientOperation<Input, Output>[],
): ClientOperation<Input, Output> {
  const [first] = history;
  if (!first) throw new RangeError("an empty history violates nothing");
  return first;
}

/**
 * Links all calls and returns in order of time, after a dummy head. At equal times, calls come
 * first.
 */
function linked<Input, Output>(
  history: readonly ClientOperation<Input, Output>[],
): { following: HistoryNode<Input, Output> | undefined } {
  const nodes: HistoryNode<Input, Output>[] = [];
  for (const [number, operation] of history.entries()) {
    const links = { operation, number, previous: undefined, following: undefined };
    const end = operation.returnedAt ?? Number.POSITIVE_INFINITY;
    const returns: HistoryNode<Input, Output> = { ...links, at: end, returns: undefined };
    nodes.push({ ...links, at: operation.calledAt, returns }, returns);
  }
  const isCall = (node: HistoryNode<Input, Output>): number => (node.returns ? 0 : 1);
  nodes.sort((a, b) => (a.at === b.at ? isCall(a) - isCall(b) : a.at < b.at ? -1 : 1));
  const [first] = nodes;
  if (!first) return { following: undefined };
  const head: HistoryNode<Input, Output> = { ...first, returns: undefined };
  let last = head;
  for (const node of nodes) {
    node.previous = last;
    last.following = node;
    last = node;
  }
  return head;
}

function lift<Input, Output>(
  call: HistoryNode<Input, Output>,
  returns: HistoryNode<Input, Output>,
): void {
  for (const node of [call, returns]) {
    if (node.previous) node.previous.following = node.following;
    if (node.following) node.following.previous = node.previous;
  }
}

function unlift<Input, Output>(call: HistoryNode<Input, Output>): void {
  for (const node of [call.returns, call]) {
    if (node?.previous) node.previous.following = node;
    if (node?.following) node.following.previous = node;
  }
}

function flip(bits: Uint32Array, at: number): void {
  bits[at >> 5] = (bits[at >> 5] ?? 0) ^ (1 << (at & 31));
}

/** An operation on a register that holds a number. */
export type RegisterInput =
  | { readonly kind: "read" }
  | { readonly kind: "write"; readonly value: number }
  /**
   * Writes `value` if the register holds `expected`. The output is 1 if it wrote, and 0 otherwise.
   */
  | { readonly kind: "swap"; readonly expected: number; readonly value: number };

/**
 * Returns the model of a register that holds a number and supports read, write and
 * compare-and-swap, for {@link checkLinearizable}.
 */
export function registerModel(
  initial: number,
): SequentialModel<number, RegisterInput, number | undefined> {
  return {
    initial,
    key: (state) => `${state}`,
    step(state, input, output) {
      switch (input.kind) {
        case "read":
          return output === undefined || output === state ? { next: state } : undefined;
        case "write":
          return { next: input.value };
        case "swap": {
          const swaps = state === input.expected;
          if (output !== undefined && output !== (swaps ? 1 : 0)) return undefined;
          return { next: swaps ? input.value : state };
        }
        default:
          return input satisfies never;
      }
    },
  };
}
