import { useSignal } from "@preact/signals";
import { useEffect } from "preact/hooks";
import { formatClock } from "../../parts/format.ts";
import { outlineOf } from "../../parts/peer.tsx";
import { Scrolled } from "../../parts/states.tsx";
import { PlaygroundCluster, type PlaygroundNode } from "./cluster.ts";

const sizes = [3, 4, 5] as const;
const faults = [
  ["cut off", "Cut off", "Reconnect"],
  ["frozen", "Freeze", "Resume"],
  ["slow", "Slow down", "Speed up"],
] as const;

/** A cluster that runs in this page. Only the network between the nodes is simulated. */
export function Playground() {
  const size = useSignal<number>(5);
  const world = useSignal<PlaygroundCluster | undefined>(undefined);
  useEffect(() => {
    const made = new PlaygroundCluster(size.value);
    world.value = made;
    void made.start();
    return () => void made.close();
  }, [size.value]);
  const nodes = world.value?.nodes.value ?? [];
  return (
    <section class="screen" aria-labelledby="title">
      <header class="screen-head">
        <h1 id="title" tabIndex={-1}>
          Playground
        </h1>
        <div class="tools">
          <label>
            Nodes{" "}
            <select
              value={size.value}
              onChange={(event) => {
                size.value = Number(event.currentTarget.value);
              }}
            >
              {sizes.map((each) => (
                <option key={each} value={each}>
                  {each}
                </option>
              ))}
            </select>
          </label>
          <button type="button" class="primary" onClick={() => void world.value?.add()}>
            Add one
          </button>
        </div>
      </header>
      <p class="hint">
        These nodes run in this page and agree on a number. Kill the leader and watch the others
        elect a new one. With two of five nodes cut off, the others still work.
      </p>
      <div class="playground">
        <Ring nodes={nodes} />
        <ul class="toys">
          {nodes.map((node) => (
            <Card key={node.name} node={node} world={world.value} />
          ))}
        </ul>
      </div>
      <section class="card" aria-labelledby="happened">
        <h2 id="happened">Events</h2>
        <Scrolled label="Events, newest first">
          <ol class="log" aria-live="polite">
            {world.value?.events.value.map(({ at, text }, place, all) => (
              <li key={`${at} ${all.length - place}`}>
                <time>{formatClock(at)}</time>
                <span>{text}</span>
              </li>
            ))}
          </ol>
        </Scrolled>
      </section>
    </section>
  );
}

function Card({
  node,
  world,
}: {
  readonly node: PlaygroundNode;
  readonly world: PlaygroundCluster | undefined;
}) {
  const { name, state, role, term, applied, count } = node;
  const isDead = state === "killed";
  return (
    <li class={`card toy ${isDead ? "dead" : ""}`}>
      <header>
        <h2>{name}</h2>
        <span class="badge">{isDead ? "killed" : role}</span>
        {!isDead && state !== "running" && <span class="badge">{state}</span>}
      </header>
      <p>
        {isDead ? "not running" : `term ${term} · ${applied} applied · number `}
        {!isDead && <strong>{count}</strong>}
      </p>
      <p class="act">
        <button type="button" onClick={() => void world?.toggleLife(name)}>
          {isDead ? "Start" : "Kill"}
        </button>
        {faults.map(([how, act, undo]) => (
          <button
            key={how}
            type="button"
            disabled={isDead}
            aria-pressed={state === how}
            onClick={() => world?.toggleFault(name, how)}
          >
            {state === how ? undo : act}
          </button>
        ))}
      </p>
    </li>
  );
}

const reach = 92;

/** The nodes on a ring, with lines from the leader. */
function Ring({ nodes }: { readonly nodes: readonly PlaygroundNode[] }) {
  const at = (place: number): readonly [number, number] => {
    const turn = (2 * Math.PI * place) / Math.max(1, nodes.length) - Math.PI / 2;
    return [reach * Math.cos(turn), reach * Math.sin(turn)];
  };
  const newest = Math.max(0, ...nodes.map(({ term }) => term));
  return (
    <svg class="ring" viewBox="-145 -138 290 272" role="img" aria-label={inWords(nodes)}>
      {nodes.map(({ leader, name, state }, place) => {
        const other = nodes.findIndex((node) => node.name === leader);
        if (other < 0 || other === place || state === "killed") return null;
        const [[x, y], [tx, ty]] = [at(place), at(other)];
        return (
          <path
            key={name}
            class={`edge group ${state === "cut off" ? "inferred" : ""}`}
            d={`M${x},${y}L${tx},${ty}`}
          />
        );
      })}
      {nodes.map(({ name, role, state, term }, place) => {
        const [x, y] = at(place);
        const leads = role === "leader" && term === newest && state !== "killed";
        return (
          <g
            key={name}
            class={`node ${state === "killed" ? "lost" : ""}`}
            transform={`translate(${x},${y})`}
          >
            <path class={leads ? "role-2" : "role-0"} d={outlineOf("circle", 16)} />
            {leads && <path class="crown" d="M-6,-21l2.5,3.2L0,-23l3.5,5.2L6,-21v6H-6Z" />}
            <text class="letter" y="4" text-anchor="middle">
              {place + 1}
            </text>
            {/* All edges run inside the ring, so the label stands outside of it. */}
            <text class="label" x={x / 6} y={y < -1 ? -28 : 32} text-anchor="middle">
              {state === "running" ? role : state}
            </text>
          </g>
        );
      })}
    </svg>
  );
}

function inWords(nodes: readonly PlaygroundNode[]): string {
  return nodes
    .map(({ name, role, state }) => `${name}: ${state === "running" ? role : state}`)
    .join(", ");
}
