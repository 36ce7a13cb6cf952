import { afterAll, beforeAll, expect, test } from "vitest";
import { buildStubImage, freeze, restartDataNodes, shell, startDocker } from "./engines.ts";
import { tools } from "./folders.ts";
import { throughOutage, underLoad } from "./load.ts";
import { expectNoAlert, startPrometheus } from "./prometheus.ts";

const apis = [{ url: "http://127.0.0.1:3000" }];

beforeAll(async () => {
  await startDocker();
  await shell(`
    mkdir -p ~/.docker/cli-plugins
    ln -s '${tools}/conda/bin/docker-compose' ~/.docker/cli-plugins`);
  const jaeger = await shell("docker compose config --images jaeger");
  const sink = "http.createServer((_, response) => response.end()).listen(4318)";
  await buildStubImage(jaeger, ["node", "--eval", sink]);
});

afterAll(() => shell("docker compose logs --timestamps >/var/log/compose.log"));

test("the services start, and Prometheus gets a verdict without problems", async () => {
  await shell("docker compose up --build --wait");
  startPrometheus({ static_configs: [{ targets: ["127.0.0.1:9465"] }] });
  await expectNoAlert();
  await shell("docker compose exec -T data-1 mosaik status --timeout 1m");
});

test("no request fails while the data nodes are restarted", (context) =>
  underLoad(context, apis, async () => {
    expect(await restartDataNodes("compose")).toHaveLength(3);
  }));

test("a frozen data node is restarted first, and no request fails meanwhile", async (context) => {
  await freeze("data-2");
  await expect.poll(() => shell("docker compose ps data-2")).toContain("unhealthy");
  await underLoad(context, apis, async () => {
    expect((await restartDataNodes("compose"))[0]).toBe("data-2");
  });
});

test("no order is lost when all containers are replaced", (context) =>
  throughOutage(context, apis, () => shell("docker compose down; docker compose up --wait")));
