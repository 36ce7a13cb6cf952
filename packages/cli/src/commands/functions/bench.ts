import type { PeerInfo } from "@mosaik/discovery";
import { isMosaikError } from "@mosaik/primitives";
import type { CallFlags } from "../../config/options.ts";
import type { Environment } from "../../environment.ts";
import { CliError } from "../../errors.ts";
import { withCustomNode } from "../../network/join.ts";
import { isSelected } from "../../output/peer-label.ts";
import { formatDuration, notice, Printer } from "../../output/printer.ts";
import { explained, findDefinition, inputOf, isIterable, startFunctionNode } from "./call.ts";

/** Options of `functions bench`. */
export type BenchFlags = CallFlags & {
  readonly pending?: number | undefined;
  readonly duration?: number | undefined;
};

/** The maximum number of latency samples. */
const durationsMax = 1_000_000;

/** Calls a function again and again for a while, and prints the rate, durations and errors. */
export async function benchFunction(
  environment: Environment,
  name: string,
  given: string | undefined,
  options: BenchFlags,
): Promise<void> {
  const printer = new Printer(environment, options);
  const { pending = 64, duration: ms = 10_000 } = options;
  await withCustomNode(environment, options, startFunctionNode, async (session) => {
    const { node, signal } = session;
    const definition = await findDefinition(environment, name, options, session);
    if (definition.input !== undefined) {
      const message = `the input of '${name}' is streamed: only calls with a single input can be benchmarked`;
      throw new CliError("USAGE", message, { hint: "mosaik functions call" });
    }
    const input = await inputOf(environment, definition, given);
    const peers = (peer: PeerInfo): boolean => isSelected(peer, options);
    const call = async (): Promise<void> => {
      const output = await node.functions.call(definition, input, { signal, peers });
      if (isIterable(output)) for await (const _ of output);
    };
    await call().catch(explained); // opens the connections, and fails early
    const shown = `for ${formatDuration(ms)} with ${pending} pending calls`;
    notice(environment, options, `calling '${name}' ${shown}`);
    const durations: number[] = [];
    const errors: Record<string, number> = {};
    let calls = 0;
    const from = performance.now();
    const repeat = async (): Promise<void> => {
      for (let at = from; at - from < ms; ) {
        const error = await call().then(() => undefined, codeOf);
        signal.throwIfAborted();
        const now = performance.now();
        if (error !== undefined) errors[error] = (errors[error] ?? 0) + 1;
        if (durations.length < durationsMax) durations.push(now - at);
        at = now;
        calls++;
      }
    };
    await Promise.all(Array.from({ length: pending }, repeat));
    const tookMs = performance.now() - from;
    durations.sort((a, b) => a - b);
    const facts = {
      function: name,
      pending,
      calls,
      errors,
      callsPerSecond: Math.round((calls * 1_000) / tookMs),
      p50Ms: percentile(durations, 0.5),
      p99Ms: percentile(durations, 0.99),
    };
    const failed = Object.entries(errors).map(([code, count]) => `${code}: ${count}`);
    printer.one(facts, () => [
      [{ text: `${facts.callsPerSecond} calls/s` }],
      [
        {
          text: `duration: p50 ${formatDuration(facts.p50Ms)}, p99 ${formatDuration(facts.p99Ms)}`,
        },
      ],
      ...(failed.length === 0 ? [] : [[{ text: `failed: ${failed.join(", ")}` }]]),
    ]);
  });
}

/** The percentile of sorted values, with `share` from 0 to 1. 0 without values. */
function percentile(sorted: readonly number[], share: number): number {
  return sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * share))] ?? 0;
}

function codeOf(error: unknown): string {
  return isMosaikError(error) ? error.code : String(error);
}
