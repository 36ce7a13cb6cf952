import { spawn } from "node:child_process";
import { once } from "node:events";
import { BareEtcdClient } from "../../etcd/bare-client.ts";
import { planEtcdMembers } from "../../etcd/members.ts";
import { type Cluster, type Site, timings } from "../calls.ts";
import { hosts } from "../hosts.ts";

const tuning = [
  `--heartbeat-interval=${timings.heartbeatMs}`,
  `--election-timeout=${timings.minElectionMs}`,
  "--pre-vote", // the default since etcd 3.5
];

/** Starts three members. Writes go to each in turn, so no timeout of a client adds to the gap. */
export function startEtcdOnHosts({ folder }: Site): Cluster {
  const urls = (port: number) => hosts.map(({ address }) => `http://${address}:${port}`);
  const servers = planEtcdMembers(urls(2379), urls(2380), folder).map(
    ({ clientUrl, flags }, at) => {
      const command = ["netns", "exec", hosts[at]?.name ?? "", "etcd", ...flags, ...tuning];
      const child = spawn("ip", command, { stdio: "ignore" });
      const client = new BareEtcdClient(clientUrl);
      const ended = once(child, "exit");
      return { pid: child.pid ?? 0, role: () => client.role(), child, client, ended };
    },
  );
  return {
    servers,
    write: async (number) =>
      servers[number % servers.length]?.client.put(`k${number}`, Buffer.from("value")),
    async [Symbol.asyncDispose]() {
      for (const { child, client, ended } of servers) {
        client.close();
        child.kill("SIGKILL");
        await ended;
      }
    },
  };
}
