import { fork } from "node:child_process";
import { once } from "node:events";
import { expect, onTestFinished, test } from "vitest";
import { connect } from "./clients.ts";

type Member = Awaited<ReturnType<typeof start>>;

/** Starts a server in its own process, and connects one client to it. */
async function start(seeds: readonly { readonly invite: string }[]) {
  const child = fork(
    new URL("server-process.ts", import.meta.url),
    seeds.map(({ invite }) => invite),
    { execArgv: ["--conditions=mosaik-source"], stdio: ["ignore", "ignore", "pipe", "ipc"] },
  );
  onTestFinished(() => void child.kill("SIGKILL"));
  let log = "";
  child.stderr?.on("data", (text) => {
    log += text;
  });
  const exited = once(child, "exit");
  const failed = exited.then(() => Promise.reject(new Error(`the server has ended: ${log}`)));
  const [{ url, invite }] = await Promise.race([once(child, "message"), failed]);
  const client = await connect(url);
  onTestFinished(() => void client.socket.close());
  client.socket.on("vote", (done) => done(client.id));
  const ask = (question: string) => client.socket.emitWithAck(question);
  const heard = () => client.events.filter(([name]) => name === "said").map(([, value]) => value);
  return { ...client, child, exited, invite: invite as string, ask, heard };
}

const idsOf = (members: readonly Member[]) => members.map(({ id }) => id).sort();

async function expectAllServed(members: readonly Member[]): Promise<void> {
  for (const member of members) {
    await expect.poll(() => member.ask("servers")).toBe(members.length);
    expect(await member.ask("members")).toEqual(idsOf(members));
    expect(await member.ask("poll")).toEqual(idsOf(members));
    const said = members.map(({ next }) => next("said"));
    const value = { from: member.id, bytes: Buffer.from([1, 2, 3]) };
    member.socket.emit("say", value);
    expect(await Promise.all(said)).toEqual(members.map(() => [value]));
  }
}

test("three processes serve one room through a kill and a rolling restart", async () => {
  const first = await start([]);
  const [second, doomed] = await Promise.all([start([first]), start([first])]);
  await expectAllServed([first, second, doomed]);

  // The requests reach a server that will never answer. Their own time limit is two minutes.
  doomed.child.kill("SIGSTOP");
  const inFlight = [first.ask("members"), first.ask("poll")];
  await second.next("vote");
  doomed.child.kill("SIGKILL");
  expect(await Promise.all(inFlight)).toEqual([idsOf([first, second]), idsOf([first, second])]);
  let members = [first, second, await start([first])];
  await expectAllServed(members);

  for (let round = 0; round < 3; round++) {
    const [leaving, speaker, listener] = members as [Member, Member, Member];
    listener.events.length = 0;
    const sent: number[] = [];
    let isRestarting = true;
    const traffic = (async () => {
      while (isRestarting) {
        speaker.socket.emit("say", sent.length);
        sent.push(sent.length);
        const found = await speaker.ask("members");
        expect(found).toEqual(expect.arrayContaining([speaker.id, listener.id]));
      }
    })();
    leaving.child.kill("SIGTERM");
    await leaving.exited;
    const successor = await start([speaker]);
    await successor.next("said");
    isRestarting = false;
    await traffic;

    // The client that stayed has missed nothing, and the new client nothing since its first event.
    for (const { heard } of [speaker, listener, successor])
      await expect.poll(() => heard().at(-1)).toBe(sent.at(-1));
    expect(listener.heard()).toEqual(sent);
    expect(successor.heard()).toEqual(sent.slice(-successor.heard().length));
    members = [speaker, listener, successor];
    await expectAllServed(members);
  }
});
