import { spawnSync } from "node:child_process";
import { copyFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { silentLogger } from "@mosaik/primitives";
import { afterAll, expect, test } from "vitest";
import { z } from "zod";
import { SimulatedNetwork } from "../../../discovery/test/simulated-network.ts";
import { createNode, defineQueue } from "../../src/index.ts";
import { openTelemetry } from "../../src/opentelemetry.ts";
import { watchNetwork } from "../../src/operations/index.ts";
import { formatProblems } from "../../src/operations/prometheus.ts";
import { prometheusProvider, samplesOf } from "./prometheus.ts";

const docs = join(import.meta.dirname, "../../../../docs/operations");
const folder = mkdtempSync(join(tmpdir(), "mosaik-alerts-"));
afterAll(() => rmSync(folder, { recursive: true }));

function promtool(...args: string[]): void {
  const { status, stdout, stderr } = spawnSync("promtool", args, { cwd: folder, encoding: "utf8" });
  expect(status, stdout + stderr).toBe(0);
}

/** Copies the rules of alerts.yml, and those that the monitoring page suggests. */
function writeRules(): string[] {
  copyFileSync(join(docs, "alerts.yml"), join(folder, "alerts.yml"));
  const [, suggested = ""] =
    /```yaml\n(- alert:.*?)```/s.exec(readFileSync(join(docs, "monitoring.md"), "utf8")) ?? [];
  writeFileSync(
    join(folder, "suggested.yml"),
    `groups:\n- name: suggested\n  rules:\n${suggested.replaceAll(/^/gm, "  ")}`,
  );
  return ["alerts.yml", "suggested.yml"];
}

/**
 * Scrapes the exporter of a node, and the page of `serveVerdict`, once in each virtual minute. The jobs of the node are
 * first done, then fail, and then wait without a worker, until the node closes.
 */
async function scrapeStory(): Promise<Record<string, number>[]> {
  const network = new SimulatedNetwork();
  const pages: Record<string, number>[] = [];
  const { meterProvider, scrape } = prometheusProvider();
  const story = async () => {
    const clock = network.world.clock();
    const node = await createNode({
      network: "shop",
      data: "memory",
      transport: network.memory.transport(),
      log: silentLogger,
      telemetry: openTelemetry({ meterProvider }),
      tuning: { system: { clock, random: network.world.random("node") } },
    });
    const watch = watchNetwork(node, { everyMs: 5_000 });
    const mails = await node.open(
      defineQueue("mails", { schema: z.boolean(), retry: { attempts: 1 } }),
    );
    const worker = mails.work((isValid) => {
      if (!isValid) throw new Error("no such address");
    });
    for (let minute = 0; minute <= 45; minute++) {
      if (minute === 20) await worker.close();
      if (minute === 40) await node.close();
      if (minute <= 20) await mails.add(minute < 3);
      await network.sleep(60_000);
      const verdict = node.closing.aborted ? "" : formatProblems(watch.assess());
      pages.push({ ...samplesOf(await scrape()), ...samplesOf(verdict) });
    }
  };
  await network.world.settle(story(), { withinMs: 3_600_000 });
  return pages;
}

/** Expects that exactly these alerts fire at a minute of a test. */
function firing(minute: number, ...alerts: string[]): object {
  return {
    expr: 'group by (alertname) (ALERTS{alertstate="firing"})',
    eval_time: `${minute * 60}s`,
    exp_samples: alerts.map((name) => ({ labels: `{alertname="${name}"}`, value: 1 })),
  };
}

/** Checks the rules against series that have a value for each `interval`, at which the rules are evaluated too. */
function checkRules(interval: string, series: Record<string, string>, checks: object[]): void {
  const input_series = Object.entries(series).map(([series, values]) => ({ series, values }));
  const tests = [{ interval, input_series, promql_expr_test: checks }];
  const cases = { rule_files: writeRules(), evaluation_interval: interval, tests };
  writeFileSync(join(folder, "cases.yml"), JSON.stringify(cases));
  promtool("test", "rules", "cases.yml");
}

const hasPromtool = spawnSync("promtool", ["--version"]).status === 0;

test("promtool accepts the alert rules, and they fire on what the Prometheus exporter prints", async ({
  skip,
}) => {
  skip(!hasPromtool, "promtool is not installed: it is in Debian's package prometheus");
  const rules = writeRules();
  promtool("check", "rules", ...rules);

  const pages = await scrapeStory();
  // Dead letters are exported, but as a notice, which fires no alert.
  expect(pages[19]).toMatchObject({ 'mosaik_problems{severity="notice"}': 1 });
  const names = [...new Set(pages.flatMap((page) => Object.keys(page)))];
  const valuesOf = (series: string) =>
    pages
      .map(
        (page, minute) =>
          page[series] ?? (pages[minute - 1]?.[series] === undefined ? "_" : "stale"),
      )
      .join(" ");
  const input = names
    .filter((name) => /^mosaik_(problem|queue)/.test(name))
    .map((series) => ({ series, values: valuesOf(series) }));
  const story = {
    interval: "1m",
    input_series: input,
    promql_expr_test: [
      firing(2),
      firing(17, "JobsKeepFailing"),
      firing(19, "JobsKeepFailing", "MosaikWarning"),
      firing(39, "MosaikWarning", "QueueIsBehind"),
      firing(45, "MosaikNotWatched"),
    ],
  };
  const error = {
    interval: "1m",
    input_series: [
      {
        series: 'mosaik_problem{severity="error",title="no leader",remedy="Start a data node."}',
        values: "1 1",
      },
      { series: 'mosaik_problems{severity="error"}', values: "1 1" },
    ],
    alert_rule_test: [
      { eval_time: "0m", alertname: "MosaikError", exp_alerts: [] },
      {
        eval_time: "1m",
        alertname: "MosaikError",
        exp_alerts: [
          {
            exp_labels: { severity: "critical", title: "no leader", remedy: "Start a data node." },
            exp_annotations: { summary: "no leader", description: "Start a data node." },
          },
        ],
      },
    ],
  };
  // JSON is valid YAML.
  writeFileSync(
    join(folder, "cases.yml"),
    JSON.stringify({ rule_files: rules, tests: [story, error] }),
  );
  promtool("test", "rules", "cases.yml");
}, 60_000);

test.skipIf(!hasPromtool).each([
  ["warning", "MosaikWarning", 15],
  ["error", "MosaikError", 5],
])("a crash loop fires an alert, although each %s is short", (severity, alert, seconds) => {
  const series = {
    [`mosaik_problems{instance="a",severity="${severity}"}`]: "1x11",
    [`mosaik_problem{instance="a",severity="${severity}",title="first"}`]: "1 1 stale _ ".repeat(3),
    [`mosaik_problem{instance="a",severity="${severity}",title="next"}`]: "stale _ 1 1 ".repeat(3),
  };
  const after = (steps: number): number => (steps * seconds) / 60;
  checkRules(`${seconds}s`, series, [firing(0), firing(after(6), alert), firing(after(9), alert)]);
});

test.skipIf(!hasPromtool)("short warnings with breaks between them fire no alert", () => {
  const series = {
    'mosaik_problems{instance="a",severity="warning"}': "1 1 1 0 ".repeat(3),
    'mosaik_problem{instance="a",severity="warning",title="short"}': "1 1 1 stale ".repeat(3),
  };
  const checks = Array.from({ length: 12 }, (_, step) => firing(step / 4));
  checkRules("15s", series, checks);
});

test.skipIf(!hasPromtool)("one dead verdict of two fires an alert until it is back", () => {
  const series = {
    'up{instance="shop"}': "1x1600",
    'mosaik_problems{instance="shop",severity="error"}': "0x1600",
    'up{instance="billing"}': "1x9 0x1499 1x90",
    'mosaik_problems{instance="billing",severity="error"}': "0x9 stale _x1499 0x90",
    'up{instance="no verdict"}': "0x1600",
  };
  const dead = [13, 1_500].map((minute) => firing(minute, "MosaikNotWatched"));
  checkRules("1m", series, [firing(9), firing(11), ...dead, firing(1_511)]);
});
