// The servers in the guide to web frameworks all have the same API. This file checks it.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { get, request } from "node:http";
import { expect, onTestFinished } from "vitest";
import { oldestNode } from "../tooling/scripts/processes/runtimes.ts";

const patience = { timeout: 120_000 };
const headers = { "content-type": "application/json" };

/** Runs the oldest Node.js with these arguments until the test ends. */
export function startProgram(args: readonly string[], env: NodeJS.ProcessEnv, cwd?: string) {
  const child = spawn(oldestNode(), args, { cwd, env: { ...process.env, ...env } });
  const ended = once(child, "exit");
  let output = "";
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (text) => (output += text));
  onTestFinished(() => void child.kill("SIGKILL"));
  return { child, ended, output: () => output };
}

type Program = ReturnType<typeof startProgram>;

/**
 * Resolves with the status of a GET request, or with 0 if the server does not accept it. Each request has a connection
 * of its own, because a closing server may keep serving a keep-alive connection that is in constant use.
 */
const statusOf = (url: string): Promise<number> =>
  once(get(url, { agent: false }), "response").then(
    ([response]) => response.resume().statusCode,
    () => 0,
  );

/** Checks the routes, the statuses of invalid requests, and that a repeated request sends one mail. */
export async function checkRoutes(url: string, server: Program, worker = server): Promise<void> {
  const hasStarted = async () => (await statusOf(`${url}/users/ann`)) || server.output();
  await expect.poll(hasStarted, patience).toBe(404);
  const put = (id: string, body: string) =>
    fetch(`${url}/users/${id}`, { method: "PUT", headers, body });

  const invalid = await put("ann", '{"email":"nonsense"}');
  expect(invalid.status).toBe(400);
  expect(await invalid.json()).toMatchObject({ code: "INVALID_VALUE" });
  for (const body of ["no JSON", "null", ""]) expect((await put("ann", body)).status).toBe(400);
  expect((await put("a".repeat(65), '{"email":"a@example.com"}')).status).toBe(400);

  for (const id of ["ann", "ann", "bob"])
    expect((await put(id, `{"email":"${id}@example.com"}`)).status).toBe(204);
  expect(await (await fetch(`${url}/users/ann`)).json()).toEqual({ email: "ann@example.com" });
  await expect.poll(worker.output, patience).toContain("welcome mail to bob@example.com");
  expect(worker.output().match(/welcome mail to ann@example.com/g)).toHaveLength(1);
}

/** Sends SIGTERM in the middle of a request, and checks that the request succeeds and the server exits. */
export async function checkShutdown(url: string, server: Program): Promise<void> {
  const running = request(`${url}/users/eve`, {
    method: "PUT",
    headers: { ...headers, expect: "100-continue" },
    agent: false,
  });
  await once(running, "continue");
  server.child.kill("SIGTERM");
  await expect.poll(() => statusOf(`${url}/users/ann`), patience).toBe(0);
  const [response] = await once(running.end('{"email":"eve@example.com"}'), "response");
  expect(response.resume().statusCode, server.output()).toBe(204);
  await server.ended;
}
