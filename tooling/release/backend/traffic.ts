import { setTimeout } from "node:timers/promises";
import { expect } from "vitest";

const pauseMs = 100;
const probeIntervalMs = 250;
const requestTimeoutMs = 30_000;

/** An address at which the API is served. */
export interface Api {
  readonly url: string;
  /** The readiness probe. An address without a probe always gets requests. */
  readonly isReady?: () => Promise<boolean>;
}

/**
 * Places orders and reads them back, through a load balancer that sends each request to the next API that passed its
 * last readiness probe. It keeps connections alive, and **it never repeats a request**.
 */
export class Traffic {
  /** The ids of the orders that were accepted. */
  readonly accepted: string[] = [];
  readonly failures: string[] = [];
  /** The longest time that a request took in each phase, in milliseconds. */
  readonly #slowestMs = new Map<string, number>();
  /** What the test is doing, for the reports. */
  phase = "start";
  readonly #apis: readonly Api[];
  readonly #ordersPerPhase: number;
  readonly #loops: Promise<unknown>;
  #ready: readonly Api[];
  #requests = 0;
  #isStopped = false;

  /** @param clients - Each waits for its answers before it orders again, so the load adapts to a slow machine. */
  constructor(apis: readonly Api[], clients: number, ordersPerPhase = 40) {
    this.#apis = apis;
    this.#ordersPerPhase = ordersPerPhase;
    this.#ready = apis;
    const ordering = Array.from({ length: clients }, () => this.#placeOrders());
    this.#loops = Promise.all([this.#probe(), ...ordering]);
  }

  /** Waits until the load balancer uses all APIs and `ordersPerPhase` more orders have been answered. None may have failed. */
  async expectServing(): Promise<void> {
    await expect.poll(() => this.#ready).toEqual(this.#apis);
    const answered = () => this.accepted.length + this.failures.length;
    const before = answered();
    await expect.poll(answered).toBeGreaterThan(before + this.#ordersPerPhase);
    expect(this.failures).toEqual([]);
  }

  /** Waits until every accepted order has been shipped. */
  async expectShipped(): Promise<void> {
    this.phase = "audit";
    const unchecked = this.accepted.values(); // the loops below share this iterator
    const audits = Array.from({ length: 16 }, async () => {
      for (const id of unchecked) {
        await expect.poll(() => this.#request("GET", id)).toMatchObject({ state: "shipped" });
      }
    });
    await Promise.all(audits);
  }

  get summary(): string {
    const slowest = [...this.#slowestMs].map(([phase, ms]) => `${phase} ${ms} ms`);
    return `${this.accepted.length} orders; slowest requests: ${slowest.join(", ")}`;
  }

  /** Places no more orders, and waits for those under way. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#loops;
  }

  /** Sends one request, and returns the order in the answer. Throws if the status is not the expected one. */
  async #request(method: "GET" | "PUT", id: string): Promise<{ readonly state: string }> {
    const api = this.#ready[this.#requests++ % this.#ready.length];
    if (api === undefined) throw new Error("no API is ready");
    const { phase } = this;
    const began = performance.now();
    const response = await fetch(`${api.url}/orders/${id}`, {
      method,
      body: method === "PUT" ? JSON.stringify({ sku: "nail", quantity: 2 }) : null,
      signal: AbortSignal.timeout(requestTimeoutMs),
    });
    const text = await response.text();
    const ms = Math.round(performance.now() - began);
    this.#slowestMs.set(phase, Math.max(ms, this.#slowestMs.get(phase) ?? 0));
    if (response.status === (method === "PUT" ? 202 : 200)) return JSON.parse(text);
    throw new Error(`${api.url} answered ${method} with ${response.status} ${text}`);
  }

  async #probe(): Promise<void> {
    while (!this.#isStopped) {
      const verdicts = await Promise.all(this.#apis.map((api) => api.isReady?.() ?? true));
      this.#ready = this.#apis.filter((_, index) => verdicts[index]);
      await setTimeout(probeIntervalMs);
    }
  }

  async #placeOrders(): Promise<void> {
    while (!this.#isStopped) {
      await this.#order(crypto.randomUUID());
      await setTimeout(pauseMs);
    }
  }

  async #order(id: string): Promise<void> {
    try {
      await this.#request("PUT", id);
      this.accepted.push(id);
      await this.#request("GET", id);
    } catch (error) {
      const cause = error instanceof Error && error.cause ? ` (${error.cause})` : "";
      this.failures.push(`${this.phase}: ${id}: ${error}${cause}`);
    }
  }
}
