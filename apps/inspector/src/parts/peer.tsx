import { NodeSection } from "@mosaik/transport";
import { formatSpan } from "mosaik/internal";
import type { ComponentChildren } from "preact";
import {
  nameIn,
  peerIn,
  roleOf,
  roleStyle,
  type Shape,
  tagLengthMax,
  tagsOf,
  wholeNameIn,
} from "../model/identity.ts";
import { type Peer, type Snapshot, sectionOf } from "../model/snapshot.ts";
import { view } from "../shell/app.ts";
import { go, hrefOf, type Route } from "../shell/route.ts";
import type { Column } from "./data-table.tsx";
import { formatMoment } from "./format.ts";
import { Id, SafeText } from "./text.tsx";

/** `turn` is the angle of the first corner, and `size` makes the polygon look as large as a circle. */
const polygons = {
  square: { corners: 4, turn: Math.PI / 4, size: 1.2 },
  diamond: { corners: 4, turn: 0, size: 1.22 },
  triangle: { corners: 3, turn: -Math.PI / 2, size: 1.35 },
  hexagon: { corners: 6, turn: 0, size: 1.1 },
  pentagon: { corners: 5, turn: -Math.PI / 2, size: 1.14 },
};

/** The SVG path of a shape around the origin. */
function outlineOf(shape: Shape, radius: number): string {
  if (shape === "circle") {
    return `M${-radius},0a${radius},${radius} 0 1,0 ${2 * radius},0a${radius},${radius} 0 1,0 ${-2 * radius},0Z`;
  }
  const { corners, turn, size } = polygons[shape];
  const points = Array.from({ length: corners }, (_, at) => {
    const angle = turn + (2 * Math.PI * at) / corners;
    const reach = radius * size;
    return `${(reach * Math.cos(angle)).toFixed(2)},${(reach * Math.sin(angle)).toFixed(2)}`;
  });
  return `M${points.join("L")}Z`;
}

/** The mark of a role with its shape, letter and colour. */
export function RoleMark({ role }: { readonly role: string }) {
  const { shape, letter, color } = roleStyle(role);
  return (
    <svg class="mark" viewBox="-11 -11 22 22" width="18" height="18" aria-hidden="true">
      <path class={`role-${color}`} d={outlineOf(shape, 8)} />
      <text y={shape === "triangle" ? 4.5 : 3.2} text-anchor="middle">
        {letter}
      </text>
    </svg>
  );
}

/** A link to a screen. It has a URL that can be shared, but does not reload the page. */
export function Link(props: {
  readonly screen: string;
  readonly to?: Partial<Route>;
  readonly class?: string;
  readonly current?: boolean;
  readonly children: ComponentChildren;
}) {
  const { screen, to = {}, current, children } = props;
  const follow = (event: MouseEvent): void => {
    if (event.metaKey || event.ctrlKey || event.shiftKey || event.button !== 0) return;
    event.preventDefault();
    go(screen, to);
  };
  return (
    <a
      class={props.class}
      href={hrefOf(screen, to)}
      aria-current={current ? "page" : undefined}
      onClick={follow}
    >
      {children}
    </a>
  );
}

/** A link to the screen of a peer, with its mark and name. */
export function PeerLink(props: {
  readonly id: string;
  readonly snapshot: Snapshot;
  /** The most characters of the name. */
  readonly max?: number;
}) {
  const { id, snapshot, max } = props;
  const [name, whole] = [nameIn(snapshot, id, max), wholeNameIn(snapshot, id)];
  return (
    <Link
      screen="node"
      to={{ selected: id }}
      class={snapshot.peers.has(id) || id === snapshot.me ? "peer" : "peer gone"}
    >
      <RoleMark role={roleOf(peerIn(snapshot, id))} />
      <bdi title={name === whole ? undefined : whole}>{name}</bdi>
    </Link>
  );
}

/** The id, role, tags, uptime and runtime of a peer, as parts of a `dl`. */
export function PeerFacts({ peer }: { readonly peer: Peer }) {
  const node = sectionOf(peer, NodeSection);
  return (
    <>
      <dt>Id</dt>
      <dd>
        <Id id={peer.id} letters={24} />
      </dd>
      <dt>Role</dt>
      <dd>{roleOf(peer)}</dd>
      <dt>Tags</dt>
      <dd>
        <Tags of={tagsOf(peer)} />
      </dd>
      {node !== undefined && (
        <>
          <dt>Up for</dt>
          <dd title={formatMoment(node.startedAt)}>{formatSpan(node.now - node.startedAt)}</dd>
          <dt>Runs on</dt>
          <dd>
            <SafeText text={node.runtime} max={60} />
          </dd>
        </>
      )}
    </>
  );
}

/** A row of tags. */
export function Tags({ of }: { readonly of: readonly string[] }) {
  return of.map((tag) => (
    <span key={tag} class="tag">
      <SafeText text={tag} max={tagLengthMax} />
    </span>
  ));
}

/** A column with peers, sorted by name. `name` is the field with the peer id. */
export function peerColumn<Field extends string>(
  name: Field,
  title: string,
): Column<Readonly<Record<Field, string>>> {
  return {
    name,
    title,
    by: (row) => wholeNameIn(view.value.snapshot, row[name]),
    cell: (row) => <PeerLink id={row[name]} snapshot={view.value.snapshot} />,
  };
}
