import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, type TestContext, test, vi } from "vitest";
import { startExample } from "./start-example.ts";

// The first group mostly waits for leases and elections, so the second runs meanwhile. Within a group the
// tests take turns: all their processes at once would starve each other, and lose their leases.
const inTurn = { concurrent: false };

/** Returns a function that starts a program. Its processes share an empty folder, and end with the test. */
function starterOf(
  { onTestFinished }: TestContext,
  name: string,
  variables: Readonly<Record<string, string>> = {},
) {
  const folder = mkdtempSync(join(tmpdir(), `mosaik-${name}-`));
  const started: ReturnType<typeof startExample>[] = [];
  onTestFinished(async () => {
    for (const { kill } of started) kill();
    await Promise.all(started.map(({ ended }) => ended));
    rmSync(folder, { recursive: true });
  });
  return (...args: readonly string[]) => {
    const program = startExample(join(import.meta.dirname, `${name}.ts`), args, variables, folder);
    started.push(program);
    return program;
  };
}

describe("programs whose work outlasts a kill", { concurrent: true }, () => {
  test(
    "job-queue: the office gets its reports though a worker is killed in the middle of one",
    inTurn,
    async (context) => {
      const start = starterOf(context, "job-queue");
      const office = start();
      const [, args = ""] = await office.said(/node jobs\.mts (.+)\n/);
      const first = start(...args.split(" "));
      await first.said(/writing the report for January, attempt 1\n/);
      first.kill();
      const second = start(...args.split(" "));
      await second.said(/writing the report for January, attempt 2\n/);
      expect(await office.ended, office.output()).toBe(0);
      expect(office.output().match(/^the report for .*/gm)).toHaveLength(3);
    },
  );

  test(
    "http-api: the API accepts an order at once, and the report is written even if a worker is killed",
    inTurn,
    async (context) => {
      const start = starterOf(context, "http-api", { PORT: "0" });
      const api = start();
      const [, url = ""] = await api.said(/(http:\S+)\/reports\n/);
      const [, args = ""] = await api.said(/node api\.mts (.+)\n/);
      const post = (body: string) =>
        fetch(`${url}/reports`, {
          method: "POST",
          headers: { "content-type": "application/json" },
          body,
        });
      expect((await post("no JSON")).status).toBe(400);
      expect((await fetch(`${url}/reports/none`)).status).toBe(404);
      const accepted = await post('{"month":"May"}');
      expect(accepted.status).toBe(202);
      const report = `${url}${(await accepted.json()).url}`;
      expect(await (await fetch(report)).json()).toEqual({ state: "waiting" });

      const first = start(...args.split(" "));
      await first.said(/writing the report for May\n/);
      first.kill();
      start(...args.split(" "));
      const finished = { state: "completed", result: "the report for May" };
      const state = async () => (await fetch(report)).json();
      await vi.waitFor(async () => expect(await state()).toEqual(finished), 150_000);
    },
  );

  test(
    "order-workflow: orders are charged once, and shipped or refunded, though the shop is killed twice",
    inTurn,
    async (context) => {
      const start = starterOf(context, "order-workflow");
      const first = start();
      first.type("order lamp");
      first.type("order sofa");
      const [, lamp] = await first.said(/lamp: charged, receipt (\d+)\n/);
      const [, sofa] = await first.said(/sofa: charged, receipt (\d+)\n/);
      await Promise.all([first.said(/"approve lamp"/), first.said(/"approve sofa"/)]);
      first.kill();
      await first.ended;

      const second = start();
      second.type("approve lamp");
      await second.said(/lamp: shipping/);
      second.kill();
      await second.ended;

      const third = start();
      third.type("reject sofa");
      expect((await third.said(/sofa: refunded, receipt (\d+)\n/))[1]).toBe(sofa);
      expect((await third.said(/lamp: shipped, receipt (\d+)\n/))[1]).toBe(lamp);
      const afterKills = second.output() + third.output();
      expect(afterKills).not.toMatch(/charged|lamp: refunded|sofa: ship/);
      expect(afterKills.match(/lamp: shipping/g)).toHaveLength(2);
    },
  );

  test(
    "nightly-job: of three machines one runs the job, and another one when that is gone",
    inTurn,
    async (context) => {
      const start = starterOf(context, "nightly-job");
      const cron = "* * * * * *"; // each second
      const first = start(cron);
      const [, invite = ""] = await first.said(/" (\S+)\n/);
      const machines = [first, start(cron, invite), start(cron, invite)];
      const run = /cleaning up for (\S+), token (\d+)\n/;
      const ran = async (among: typeof machines) => {
        const runs = among.map(async (machine) => ({ machine, run: await machine.said(run) }));
        return Promise.any(runs);
      };
      const before = await ran(machines);
      const others = machines.filter((machine) => machine !== before.machine);
      for (const { output } of others) expect(output()).not.toMatch(run);
      before.machine.kill();
      const after = await ran(others);
      expect(Number(after.run[2])).toBeGreaterThan(Number(before.run[2]));
      const timesOf = ({ output }: (typeof machines)[number]) =>
        [...output().matchAll(/cleaning up for (\S+),/g)].map(([, time]) => time);
      const interrupted = timesOf(before.machine).pop(); // runs again
      const times = others.flatMap(timesOf).filter((time) => time !== interrupted);
      expect(timesOf(before.machine).filter((time) => times.includes(time))).toEqual([]);
    },
  );

  test(
    "home: three machines keep a list, and it is there while one of them is off",
    inTurn,
    async (context) => {
      const start = starterOf(context, "home");
      const kitchen = start("kitchen");
      const [, invite = ""] = await kitchen.said(/home\.mts data (.+)\n/);
      const [desk, bedroom] = [start("desk", invite), start("bedroom", invite)];
      await Promise.all(
        [kitchen, desk, bedroom].map((machine) => machine.said(/to buy: nothing\n/)),
      );
      desk.type("milk");
      await bedroom.said(/to buy: milk\n/);
      kitchen.kill();
      await kitchen.ended;
      bedroom.type("bread");
      await desk.said(/to buy: bread, milk\n/);
      const [, other = ""] = await desk.said(/home\.mts data (.+)\n/);
      const again = start("kitchen", other);
      await again.said(/to buy: bread, milk\n/);
      expect(again.output()).not.toContain("nothing");
    },
  );
});

describe("programs that share messages and data", { concurrent: true }, () => {
  test(
    "hello-stream: started twice, each process hears five greetings of the other",
    inTurn,
    async (context) => {
      // It has a port of its own, because other tests run the same program.
      const start = starterOf(context, "hello-stream", { MOSAIK_MDNS: "45353" });
      const processes = [start(), start()];
      for (const { said, output } of processes) {
        await said(/(?:[0-9a-f]{8} says \d\n){5}/);
        expect(output().match(/\d(?=\n)/g)).toEqual(["1", "2", "3", "4", "5"]);
      }
    },
  );

  test("chat: a line that one types is read by the other, both ways", inTurn, async (context) => {
    const start = starterOf(context, "chat");
    const ann = start("ann", "kitchen");
    const [, invite = ""] = await ann.said(/node chat\.mts NAME kitchen (.+)\n/);
    const bob = start("bob", "kitchen", invite);
    await Promise.all([ann, bob].map((one) => one.said(/you are in the room kitchen/)));
    ann.type("hello");
    await bob.said(/^ann: hello$/m);
    bob.type("hello, ann");
    await ann.said(/^bob: hello, ann$/m);
    expect(ann.output()).not.toContain("ann: hello");
  });

  test(
    "documents: notes that several people write are the same everywhere, also for latecomers",
    inTurn,
    async (context) => {
      const start = starterOf(context, "documents");
      const ann = start();
      const [, invite = ""] = await ann.said(/node notes\.mts (.+)\n/);
      ann.type("milk");
      const bob = start(invite);
      await bob.said(/1 lines, the last one: milk/);
      bob.type("bread");
      await ann.said(/2 lines, the last one: bread/);
    },
  );

  test(
    "presence: nodes see who comes, who changes their status, and who is gone without a word",
    inTurn,
    async (context) => {
      const start = starterOf(context, "presence");
      const ann = start("ann");
      const [, invite = ""] = await ann.said(/node presence\.mts NAME (.+)\n/);
      const bob = start("bob", invite);
      await bob.said(/^ann is available$/m);
      await ann.said(/^bob is available$/m);
      bob.type("at lunch");
      await ann.said(/^bob is at lunch$/m);
      bob.kill();
      await ann.said(/^bob has left$/m);
    },
  );

  test("market-screen: a screen shows the newest prices of one symbol", inTurn, async (context) => {
    const start = starterOf(context, "market-screen");
    const market = start();
    const [, invite = ""] = await market.said(/now run: node screen\.mts EURUSD (.+)\n/);
    const screen = start("EURUSD", invite);
    expect(await screen.ended, screen.output()).toBe(0);
    expect(screen.output()).toMatch(/^(EURUSD \d\.\d{3}\n){3}skipped some prices\n$/);
  });

  test(
    "shared-stream: all orders are packed though a packer is killed in the middle of one",
    inTurn,
    async (context) => {
      const start = starterOf(context, "shared-stream");
      const shop = start();
      const [, args = ""] = await shop.said(/node orders\.mts (.+)\n/);
      const first = start(...args.split(" "));
      await first.said(/packing order 2 of Ada\n/);
      first.kill();
      const second = start(...args.split(" "));
      // Either customer's orders may be held for the killed packer, so either may finish last.
      await second.said(/packing order 19 of Grace\n/);
      await second.said(/packing order 20 of Ada\n/);
      const packed = (text: string) => text.match(/(?<=packing order )\d+/g)?.map(Number) ?? [];
      const all = [...packed(first.output()), ...packed(second.output())];
      expect(new Set(all).size).toBe(20);
    },
  );

  test(
    "price-service: one process asks another for prices, and learns what it does not have",
    inTurn,
    async (context) => {
      const start = starterOf(context, "price-service");
      const service = start();
      const [, invite = ""] = await service.said(/now run: node prices\.mts nail (.+)\n/);
      const answers = ["nail", "hammer"].map(async (sku) => {
        const client = start(sku, invite);
        expect(await client.ended, client.output()).toBe(0);
        return client.output();
      });
      expect(await Promise.all(answers)).toEqual([
        "a nail costs 3 cents\n",
        "there is no hammer\n",
      ]);
    },
  );

  test(
    "nearby-service: the server of the own zone answers, and that of another one when it is gone",
    inTurn,
    async (context) => {
      const start = starterOf(context, "nearby-service");
      const far = start();
      const [, invite = ""] = await far.said(/node rates\.mts ask b (.+)\n/);
      const near = start("serve", "b", invite);
      const asking = start("ask", "b", invite);
      await asking.said(/(1\.08 USD, says zone b\n){5}/);
      near.kill();
      const [text] = await asking.said(/(.+ zone b\n){5,}.+ zone a\n/);
      expect(text).toContain("1.08 USD, says zone a");
    },
  );

  test("order-book: an order trades with the best waiting one", inTurn, async (context) => {
    const start = starterOf(context, "order-book");
    const exchange = start();
    const [, invite = ""] = await exchange.said(/exchange\.mts sell 5 100 (.+)\n/);
    const order = async (...args: readonly string[]) => {
      const trader = start(...args, invite);
      expect(await trader.ended, trader.output()).toBe(0);
      return trader.output();
    };
    expect(await order("sell", "5", "100")).toBe("1 orders wait\n");
    expect(await order("buy", "3", "101")).toBe("traded 3 at 100\n1 orders wait\n");
  });

  test(
    "leaderboard: each player keeps the best score, and the best player comes first",
    inTurn,
    async (context) => {
      const start = starterOf(context, "leaderboard");
      const board = start();
      const [, invite = ""] = await board.said(/scores\.mts ann 120 (.+)\n/);
      const players = [
        start("ann", "120", invite),
        start("ann", "90", invite),
        start("bob", "150", invite),
      ];
      await board.said(/^bob 150, ann 120$/m);
      for (const player of players) expect(await player.ended, player.output()).toBe(0);
      expect(board.output()).toMatch(/bob 150, ann 120\n$/);
    },
  );

  test("live-configuration: a running service sees a changed setting", inTurn, async (context) => {
    const start = starterOf(context, "live-configuration");
    const service = start();
    const [, invite = ""] = await service.said(/settings\.mts debug (.+)\n/);
    const change = start("debug", invite);
    await service.said(/the log level is debug/);
    expect(await change.ended, change.output()).toBe(0);
  });

  test(
    "rate-limiter: two nodes allow five requests of a client between them",
    inTurn,
    async (context) => {
      const start = starterOf(context, "rate-limiter");
      const first = start();
      const [, invite = ""] = await first.said(/now run: node limiter\.mts (.+)\n/);
      const second = start(invite);
      await second.said(/now run/);
      const outcomes = (first.output() + second.output()).match(/allowed|refused/g);
      expect(outcomes).toEqual([...Array(5).fill("allowed"), "refused"]);
    },
  );

  test(
    "telemetry: a chart that starts late has all readings, and then new ones",
    inTurn,
    async (context) => {
      const start = starterOf(context, "telemetry");
      const sensor = start();
      const [, invite = ""] = await sensor.said(/telemetry\.mts chart (.+)\n/);
      const chart = start("chart", invite);
      await chart.said(/(?:\S+Z \*+ [\d.]+\n){26}/);
      expect(chart.output()).toMatch(/^\S+Z \*{15} 15\.0\n/);
    },
  );
});
