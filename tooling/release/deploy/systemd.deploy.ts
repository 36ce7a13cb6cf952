// Each machine is a container that boots Debian with systemd.
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { freeze, restartDataNodes, shell, startDaemon, startDocker } from "./engines.ts";
import { project } from "./folders.ts";
import { throughOutage, underLoad } from "./load.ts";
import { expectNoAlert, startPrometheus } from "./prometheus.ts";

const hosts = ["db-1", "db-2", "db-3"];
const apis = [{ url: "http://127.0.0.1:3000" }];

// The masked units would try to set up the kernel, which the machines share with the host.
const dockerfile = `
FROM node:24-slim
COPY vendor vendor
RUN npm install --global ./vendor/*.tgz
COPY systemd /etc/systemd/system
RUN systemctl mask systemd-binfmt.service proc-sys-fs-binfmt_misc.automount systemd-sysctl.service
ENV container=docker
CMD mount --make-rshared / && mount --mkdir -t cgroup -o none,name=systemd none /sys/fs/cgroup/systemd && exec /lib/systemd/systemd`;

/** Boots a machine, gives it the secret, and enables a unit. */
async function boot(host: string, network: string, unit: string): Promise<void> {
  await shell(`
    docker run --detach --tty --name ${host} --hostname ${host} ${network} \
      --cap-add SYS_ADMIN --cgroupns private --tmpfs /run --tmpfs /sys/fs/cgroup machine
    until ssh ${host} systemctl is-active multi-user.target; do sleep 1; done
    sed -n s/^MOSAIK_SECRET=//p .env |
      docker exec --interactive ${host} install -D -m 600 /dev/stdin /etc/mosaik/secret
    ssh ${host} sudo systemctl enable --now ${unit}`);
}

async function untilReady(): Promise<void> {
  for (const host of hosts) {
    await expect.poll(() => shell(`ssh ${host} curl 127.0.0.1:8080/readyz`)).toBe("ready");
  }
}

beforeAll(async () => {
  await startDocker();
  await shell(`
    printf '#!/bin/sh\nexec docker exec "$@"' | install -D /dev/stdin ~/bin/ssh
    ln -s "$PWD/node_modules/.bin/mosaik" ~/bin
    for n in 1 2 3; do echo "10.88.1.1$n db-$n" >>/etc/hosts; done
    docker network create --subnet 10.88.1.0/24 machines
    docker build --tag machine --file - . <<'END'${dockerfile}\nEND`);
  // The box is the machine of the operator, of Prometheus and of the application.
  process.loadEnvFile(`${project}/.env`);
  vi.stubEnv("MOSAIK_NETWORK", "backend");
  vi.stubEnv("MOSAIK_SEED", hosts.map((host) => `${host}:4180`).join());
});

afterAll(async () => {
  for (const host of [...hosts, "monitor"]) {
    await shell(`ssh ${host} journalctl >/var/log/${host}.log`);
  }
});

test("the units start, and Prometheus gets a verdict without problems", async () => {
  for (const n of [1, 2, 3]) {
    await boot(`db-${n}`, `--network machines --ip 10.88.1.1${n}`, "mosaik");
  }
  await boot("monitor", "--network host", "mosaik-verdict");
  await untilReady();
  for (const role of ["worker", "api"]) {
    startDaemon(role, `'${process.execPath}' '${project}/src/${role}.ts'`);
    await expect.poll(() => shell(`cat /var/log/${role}.log`)).toContain('"started"');
  }
  startPrometheus({ static_configs: [{ targets: ["127.0.0.1:9465"] }] });
  await expectNoAlert();
});

test("no request fails while the data nodes are restarted", (context) =>
  underLoad(context, apis, async () => {
    expect(await restartDataNodes(`systemd ${hosts.join(" ")}`)).toEqual(hosts);
  }));

test("a frozen data node is restarted first, and no request fails meanwhile", async (context) => {
  await freeze("db-2");
  await underLoad(context, apis, async () => {
    expect(await restartDataNodes(`systemd ${hosts.join(" ")}`)).toEqual(["db-2", "db-1", "db-3"]);
  });
});

test("a killed data node comes back, and no request fails", (context) =>
  underLoad(context, apis, async () => {
    await shell("ssh db-1 systemctl kill --signal KILL mosaik");
    await untilReady();
  }));

test("no order is lost when all machines are reset", (context) =>
  throughOutage(context, apis, async () => {
    await shell(`docker kill ${hosts.join(" ")}; docker start ${hosts.join(" ")}`);
    await untilReady();
  }));
