import { setTimeout } from "node:timers/promises";
import type { Deployment, Pod } from "./deployment.ts";

/** Each client waits for its answers before it orders again, so the load adapts to a slow machine. */
const clients = 8;
const pauseMs = 100;
const probeIntervalMs = 250;
const requestTimeoutMs = 30_000;

/**
 * Places orders and reads them back, through a load balancer that sends each request to the next API that passed its
 * last readiness probe. It keeps connections alive, and **it never repeats a request**.
 */
export class Traffic {
  /** The ids of the orders that were accepted. */
  readonly accepted: string[] = [];
  readonly failures: string[] = [];
  /** The longest time that a request took in each phase, in milliseconds. */
  readonly slowestMs = new Map<string, number>();
  /** What the test is doing, for the reports. */
  phase = "start";
  readonly #deployment: Deployment;
  readonly #loops: Promise<unknown>;
  #ready: readonly Pod[];
  #orders = 0;
  #requests = 0;
  #isStopped = false;

  constructor(deployment: Deployment) {
    this.#deployment = deployment;
    this.#ready = deployment.of("api");
    const ordering = Array.from({ length: clients }, () => this.#placeOrders());
    this.#loops = Promise.all([this.#probe(), ...ordering]);
  }

  /** True if the load balancer sends requests to this API. */
  uses(pod: Pod): boolean {
    return this.#ready.includes(pod);
  }

  /** Places no more orders, and waits for those under way. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#loops;
  }

  /** Sends one request, and returns the order in the answer. Throws if the status is not the expected one. */
  async request(method: "GET" | "PUT", id: string): Promise<{ readonly state: string }> {
    const pod = this.#ready[this.#requests++ % this.#ready.length];
    if (pod === undefined) throw new Error("no API is ready");
    const { phase } = this;
    const began = performance.now();
    const response = await fetch(`http://127.0.0.1:${pod.port}/orders/${id}`, {
      method,
      body: method === "PUT" ? JSON.stringify({ sku: "nail", quantity: 2 }) : null,
      signal: AbortSignal.timeout(requestTimeoutMs),
    });
    const text = await response.text();
    const ms = Math.round(performance.now() - began);
    this.slowestMs.set(phase, Math.max(ms, this.slowestMs.get(phase) ?? 0));
    if (response.status === (method === "PUT" ? 202 : 200)) return JSON.parse(text);
    throw new Error(`${pod.name} answered ${method} with ${response.status} ${text}`);
  }

  async #probe(): Promise<void> {
    while (!this.#isStopped) {
      const pods = this.#deployment.of("api");
      const verdicts = await Promise.all(pods.map((pod) => this.#deployment.isReady(pod)));
      this.#ready = pods.filter((_, index) => verdicts[index]);
      await setTimeout(probeIntervalMs);
    }
  }

  async #placeOrders(): Promise<void> {
    while (!this.#isStopped) {
      await this.#order(`order-${this.#orders++}`);
      await setTimeout(pauseMs);
    }
  }

  async #order(id: string): Promise<void> {
    try {
      await this.request("PUT", id);
      this.accepted.push(id);
      await this.request("GET", id);
    } catch (error) {
      const cause = error instanceof Error && error.cause ? ` (${error.cause})` : "";
      this.failures.push(`${this.phase}: ${id}: ${error}${cause}`);
    }
  }
}
