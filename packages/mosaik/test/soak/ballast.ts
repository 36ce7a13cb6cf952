import { createHash } from "node:crypto";
import { defineMap } from "mosaik";
import { z } from "zod";
import type { Cluster } from "./cluster.ts";

/** Entries that nobody changes. They make the state large, so that every repair and catch-up has much to move. */
const Ballast = defineMap("ballast", { key: z.number(), schema: z.string() });
const entriesPerMegabyte = 100;
const entriesPerWrite = 20;

/** Stores some megabytes in entries of 10 kB. */
export async function storeBallast(cluster: Cluster, megabytes: number): Promise<void> {
  await using node = await cluster.connect();
  const ballast = await node.open(Ballast);
  for (let first = 0; first < megabytes * entriesPerMegabyte; first += entriesPerWrite) {
    const keys = Array.from({ length: entriesPerWrite }, (_, at) => first + at);
    await ballast.setMany(keys.map((key) => [key, textOf(key)] as const));
  }
}

/** Reads everything that {@link storeBallast} has stored, and throws if an entry is missing or has changed. */
export async function expectBallast(cluster: Cluster, megabytes: number): Promise<void> {
  await using node = await cluster.connect();
  const ballast = await node.open(Ballast);
  let intact = 0;
  for await (const [key, text] of ballast.entries()) if (text === textOf(key)) intact++;
  const stored = megabytes * entriesPerMegabyte;
  if (intact !== stored) throw new Error(`${intact} of ${stored} large entries are intact`);
}

function textOf(key: number): string {
  return createHash("shake128", { outputLength: 7_500 }).update(`${key}`).digest("base64");
}
