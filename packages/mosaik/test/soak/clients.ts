import { seededRandom } from "@mosaik/primitives";
import { systemClock } from "@mosaik/primitives/system";
import { Dice } from "@mosaik/simulator/dice";
import { createNode } from "mosaik";
import { Program, type Role, roles } from "../../../store/test/simulation/program.ts";
import type { BackgroundRole, Launch, Line, Running } from "./messages.ts";
import { append, consume, follow } from "./workloads/event-log.ts";
import { call, serve, stream, topic } from "./workloads/messaging.ts";
import { pulse } from "./workloads/pulse.ts";
import { fulfil } from "./workloads/shop-worker.ts";
import type { Player } from "./workloads/workload.ts";

/** The mean pause between two operations of a role of the simulator's program, in milliseconds. */
const pauseMs = 1_500;

const backgroundPrograms: Record<BackgroundRole, (player: Player) => Promise<void>> = {
  follow,
  consume,
  stream,
  topic,
  serve,
  call,
  pulse,
  "old-shop": (player) => fulfil(player, "old"),
  "new-shop": (player) => fulfil(player, "new"),
};

const writingRoles = roles.slice(0, roles.indexOf("elect"));
const backgroundRoles = roles.slice(roles.indexOf("elect"));

/** Runs some clients, each with a node of its own. They begin to write when they are told to. */
export async function runClients(
  launch: Launch & { kind: "clients" },
  now: () => number,
  report: (line: Line) => void,
): Promise<Running> {
  const { network, secret, seeds } = launch;
  const dice = new Dice(seededRandom(launch.seed));
  const closing = new AbortController();
  let tags = 0;
  const clients = await Promise.all(
    launch.clients.map(async ({ number: process, port, roles }) => {
      const node = await createNode({ network, secret, seeds, listen: [`127.0.0.1:${port}`] });
      const tag = (): string => `${process}.${launch.life}.${++tags}`;
      return { process, node, dice, closing: closing.signal, now, tag, report, roles };
    }),
  );

  const watch = (running: Promise<void>, process: number): Promise<void> =>
    running.catch((error: Error) => {
      if (!closing.signal.aborted)
        report({ kind: "violation", process, message: `${error.stack}` });
    });
  // A program that has rested never writes again, so a new one takes over. Each needs a life of its own for its tags.
  let life = launch.life * 1_000;
  const play = (playable: readonly Role[]): Program[] =>
    clients.map(({ process, node, roles }) => {
      const { open, transaction, lock, schedule } = node;
      // COMPAT(9b0124bb5): it calls the method `elect`.
      const lead = node.lead ?? Reflect.get(node, "elect");
      const setting = { process, life: ++life, clock: systemClock, random: dice, pauseMs };
      const played = playable.filter((role) => roles.includes(role));
      return new Program(
        { ...setting, node: { open, transaction, lock, lead, schedule }, now, report },
        played,
      );
    });

  const background = play(backgroundRoles);
  for (const client of clients) {
    for (const [role, run] of Object.entries(backgroundPrograms))
      if (client.roles.some((own) => own === role)) void watch(run(client), client.process);
  }

  const startWriting = () => {
    const resting = new AbortController();
    const until = AbortSignal.any([resting.signal, closing.signal]);
    const programs = play(writingRoles);
    const appending = clients
      .filter(({ roles }) => roles.includes("append"))
      .map((client) => watch(append(client, until), client.process));
    const rest = (): Promise<unknown> => {
      resting.abort();
      return Promise.all([...appending, ...programs.map((program) => program.rest())]);
    };
    return { programs, rest };
  };
  let writing: ReturnType<typeof startWriting> | undefined;

  return {
    describe: () => ({ isWriting: writing !== undefined }),
    obey: async ({ kind }) => {
      if (kind === "write") writing ??= startWriting();
      if (kind !== "rest") return;
      await writing?.rest();
      writing = undefined;
    },
    close: () => {
      closing.abort();
      for (const program of [...background, ...(writing?.programs ?? [])]) program.stop();
      return Promise.all(clients.map(({ node }) => node.close()));
    },
  };
}
