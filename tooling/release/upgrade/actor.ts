// The process of an actor: a node of one release, which runs the programs of a scene when its stage asks for them.
import type { Node, NodeOptions } from "mosaik";
import { type Release, useRelease } from "../../../packages/mosaik/test/soak/release.ts";

/** What the process is started with. */
export interface ActorLaunch {
  readonly release: Release;
  /** The URL of the scene's module. */
  readonly scene: string;
  /** They are passed as JSON. */
  readonly options: NodeOptions;
  /** How long a program may run before its signal aborts, in milliseconds. */
  readonly patienceMs: number;
}

/** What a program gets as its first argument. */
export interface ProgramContext {
  readonly node: Node;
  /** Aborts when the program has taken too long. The program should then return or throw, and say how far it has come. */
  readonly signal: AbortSignal;
}

/** Asks the process to run a function that the scene exports. */
export interface Call {
  readonly id: number;
  readonly program: string;
  readonly args: readonly unknown[];
}

/** The outcome of a call. The process first answers the call 0, which nobody sends, with the invite of its node. */
export type Answer = { readonly id: number } & (
  | { readonly kind: "result"; readonly value: unknown }
  | { readonly kind: "error"; readonly stack: string }
);

const launch: ActorLaunch = JSON.parse(process.argv[2] ?? "{}");
process.on("disconnect", () => process.exit(0));

useRelease(launch.release);
const { createNode } = await import("mosaik");
const programs = await import(launch.scene);
const node = await createNode(launch.options);

const answer = (message: Answer): void => void process.send?.(message);
process.once("SIGTERM", () => node.close().then(() => process.exit(0)));
process.on("message", async ({ id, program, args }: Call) => {
  const context: ProgramContext = { node, signal: AbortSignal.timeout(launch.patienceMs) };
  try {
    answer({ id, kind: "result", value: await programs[program](context, ...args) });
  } catch (error) {
    answer({ id, kind: "error", stack: error instanceof Error ? `${error.stack}` : `${error}` });
  }
});
answer({ id: 0, kind: "result", value: node.invite() });
