import { spawn } from "node:child_process";
import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createProcessReaper, freePort } from "@mosaik/testing/internal/processes";
import Fastify from "fastify";
import { expect, onTestFinished, test, vi } from "vitest";
import { postgresVersion, startPostgres } from "../../packages/adapters/test/postgres/server.ts";
import { followProcess, killExamples, startExample } from "../start-example.ts";

const until = (check: () => unknown) => vi.waitFor(check, { timeout: 180_000, interval: 100 });
const authorization = `Basic ${btoa("admin:secret")}`;

/** The provider and the customers. Like real ones, they act once for each idempotency key. */
async function startPartners() {
  const app = Fastify({ forceCloseConnections: true });
  const accepted = new Map<unknown, { url: string; text: string; times: number }>();
  const faults = { hangs: new Set<string>(), gone: new Set<string>() };
  type Body = { invoice: string; status?: string };
  app.post<{ Body: Body }>("/*", ({ url, headers, body }, reply) => {
    if (url === "/requests" && body.invoice === "declined") return void reply.code(402).send();
    if (faults.gone.has(url)) return void reply.code(410).send();
    const key = headers["idempotency-key"];
    const text = `${body.invoice} ${body.status ?? ""}`.trim();
    accepted.set(key, { url, text, times: (accepted.get(key)?.times ?? 0) + 1 });
    if (!faults.hangs.has(body.invoice)) reply.code(204).send();
  });
  onTestFinished(() => app.close());
  return {
    ...faults,
    url: await app.listen({ host: "127.0.0.1", port: 0 }),
    got: (path: string) =>
      [...accepted.values()].flatMap(({ url, text }) => (url === path ? text : [])),
    repeated: () => [...accepted.values()].flatMap(({ times, text }) => (times > 1 ? text : [])),
  };
}

async function startApi(variables: Record<string, string>) {
  const api = startExample("billing/api.ts", [], variables);
  const [, url] = await api.said(/ready at (\S+)\n/);
  function call(method: string, path: string, body?: object) {
    const headers = { authorization, ...(body && { "content-type": "application/json" }) };
    return fetch(url + path, { method, headers, body: body ? JSON.stringify(body) : null });
  }
  const put = async (path: string, body: object) => (await call("PUT", path, body)).status;
  return {
    ...api,
    url,
    call,
    get: async (path: string) => (await call("GET", path)).json(),
    create: (id: string, customer: string, cents = 4_900) =>
      put(`/invoices/${id}`, { customer, cents }),
    pay: (id: string) => put(`/invoices/${id}/payment`, { payment: `for-${id}` }),
    async follow(id: string) {
      const { body } = await call("GET", `/invoices/${id}/progress`);
      let text = "";
      const sink = new WritableStream<string>({
        write(part) {
          text += part;
        },
      });
      const ended = body?.pipeThrough(new TextDecoderStream()).pipeTo(sink);
      return { text: () => text, ended };
    },
  };
}

test.skipIf(postgresVersion() === undefined)(
  "each invoice is requested and confirmed once, and webhooks keep their order, through kill -9 and a deploy",
  { timeout: 600_000 },
  async () => {
    const folder = mkdtempSync(join(tmpdir(), "mosaik-billing-"));
    const reaper = createProcessReaper("the billing example", folder);
    onTestFinished(() => reaper.close());
    const postgres = await startPostgres(folder, reaper);
    onTestFinished(() => postgres.stop());
    onTestFinished(killExamples);
    const partners = await startPartners();
    const seed = `127.0.0.1:${await freePort()}`;
    const variables = {
      DATABASE_URL: postgres.url,
      MOSAIK_SEED: seed,
      PARTNERS_URL: partners.url,
      PASSWORD: "secret",
      PORT: "0",
    };
    async function startDataNode() {
      const cli = join(import.meta.dirname, "../../packages/cli/src/bin.ts");
      const flags = ["--network=billing", `--dir=${join(folder, "data")}`, `--listen=${seed}`];
      const child = spawn(process.execPath, ["--conditions=mosaik-source", cli, "node", ...flags]);
      onTestFinished(() => void child.kill("SIGKILL"));
      const dataNode = followProcess(child);
      await dataNode.said(new RegExp(seed));
      return dataNode;
    }
    async function startWorker() {
      const worker = startExample("billing/worker.ts", [], variables);
      await worker.said(/^ready$/m);
      return worker;
    }
    expect(await startExample("billing/migrate.ts", [], variables).ended).toBe(0);
    const dataNode = await startDataNode();
    let api = await startApi(variables);

    // No relay runs yet, so this invoice is paid and followed while its job is in the outbox.
    for (const _ of ["once", "again"])
      expect([await api.create("early", "ann"), await api.pay("early")]).toEqual([200, 200]);
    expect(await api.create("early", "bob")).toBe(409);
    expect(await api.create("negative", "ann", -1)).toBe(400);
    expect(await api.pay("unknown")).toBe(404);
    const early = await api.follow("early");
    let worker = await startWorker();
    await early.ended;
    expect(early.text()).toMatch(/^data: {}\n.*"completed","progress":"Receipt sent"/s);

    // Everything dies after the partners have acted, and before they have answered.
    partners.hangs.add("killed");
    await api.create("killed", "ann");
    await until(() => expect(partners.got("/requests")).toContain("killed"));
    await until(() => expect(partners.got("/hooks/ann")).toContain("killed open"));
    for (const one of [worker, dataNode]) one.kill();
    await Promise.all([worker.ended, dataNode.ended]);
    expect(await api.pay("killed")).toBe(200);
    api.kill();
    partners.hangs.clear();
    await startDataNode();
    [api, worker] = await Promise.all([startApi(variables), startWorker()]);

    // A workflow sleeps through a deploy, while a page follows it.
    await api.create("deployed", "ann");
    const before = await api.follow("deployed");
    await until(() => expect(before.text()).toContain('"sleeping","progress":"Waiting for'));
    const old = [api, worker];
    [api] = await Promise.all([startApi(variables), startWorker()]);
    const dropped = expect(before.ended).rejects.toThrow("terminated");
    for (const one of old) one.terminate();
    expect(await Promise.all(old.map(({ ended }) => ended))).toEqual([0, 0]);
    await dropped;
    const after = await api.follow("deployed");
    await api.pay("deployed");
    await after.ended;
    expect(after.text()).toMatch(/Waiting for the payment.*Receipt sent/s);

    // A failed workflow reaches its row, and the dead letters of one customer are retried.
    partners.gone.add("/hooks/bob");
    await api.create("declined", "bob");
    const failed = { state: "failed" };
    await until(async () =>
      expect(await api.get("/customers/bob/webhooks")).toMatchObject([failed, failed]),
    );
    expect(await api.get("/invoices/declined")).toMatchObject({ status: "failed" });
    partners.gone.clear();
    await api.call("POST", "/customers/bob/webhooks/retry");

    const paid = ["early", "killed", "deployed"];
    await until(() => {
      expect(partners.got("/requests")).toEqual(paid);
      expect(partners.got("/receipts").sort()).toEqual(paid.toSorted());
      expect(partners.got("/hooks/ann")).toEqual(
        paid.flatMap((id) => [`${id} open`, `${id} paid`]),
      );
      expect(partners.got("/hooks/bob")).toEqual(["declined open", "declined failed"]);
    });
    expect(partners.repeated()).toEqual(expect.arrayContaining(["killed", "killed open"]));
    expect((await fetch(`${api.url}/admin/`)).status).toBe(401);
  },
);
