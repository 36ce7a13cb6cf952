import { formatBytes } from "@mosaik/primitives/internal";
import {
  longestQueueOf,
  lossesOf,
  type ObservedStream,
  sentPerSecond,
  totalRate,
} from "mosaik/internal";
import { downChannelsIn } from "../model/outage.ts";
import { mayHaveLostMore } from "../model/streams.ts";
import { type Column, countColumn, DataTable } from "../parts/data-table.tsx";
import { formatLosses, formatRate } from "../parts/format.ts";
import { DownChannels, ProducerCount } from "../parts/outage.tsx";
import { Link } from "../parts/peer.tsx";
import { Empty, ScreenFrame } from "../parts/states.tsx";
import { SafeText } from "../parts/text.tsx";
import { view } from "../shell/app.ts";
import { route, updateRoute } from "../shell/route.ts";
import { lazy } from "./lazy.tsx";

const StreamDetail = lazy(async () => (await import("./stream-detail.tsx")).StreamDetail);

const rateOf = ({ producers }: ObservedStream): number | undefined =>
  totalRate(producers.map(({ counter }) => counter));
const bytesOf = ({ subscriptions }: ObservedStream): number | undefined =>
  sentPerSecond(subscriptions, "bytes");

function lossColumn(
  name: string,
  title: string,
  span: "lastHour" | "total",
): Column<ObservedStream> {
  const by = (stream: ObservedStream): number => lossesOf(stream)[span];
  return {
    name,
    title,
    numeric: true,
    by,
    cell: (stream) => formatLosses(by(stream), mayHaveLostMore(stream)),
  };
}

const columns: readonly Column<ObservedStream>[] = [
  {
    name: "name",
    title: "Stream",
    by: ({ name }) => name,
    cell: ({ id, name }) => (
      <Link screen="streams" to={{ selected: id }}>
        <SafeText text={name} max={60} />
      </Link>
    ),
  },
  {
    name: "codec",
    title: "Codec",
    by: ({ codec }) => codec,
    cell: ({ codec }) => <SafeText text={codec} max={20} />,
  },
  {
    ...countColumn<ObservedStream>("producers", "Producers", ({ producers }) => producers.length),
    cell: (stream) => <ProducerCount stream={stream} />,
  },
  countColumn("consumers", "Consumers", ({ consumers }) => consumers.length),
  countColumn("rate", "Produced", rateOf, formatRate),
  countColumn("bytes", "Sent to consumers", bytesOf, (bytes) => `${formatBytes(bytes)}/s`),
  countColumn("waiting", "Longest queue", longestQueueOf),
  lossColumn("lost", "Lost in 1 h", "lastHour"),
  lossColumn("lostInAll", "Lost", "total"),
  countColumn("refused", "Refused", ({ refusals }) => refusals.length),
];

/** The list of streams, or the details of the selected one. */
export function Streams() {
  const { streams } = view.value;
  const { selected, query } = route.value;
  const stream = streams.find(({ id }) => id === selected);
  if (stream !== undefined) return <StreamDetail key={stream.id} stream={stream} />;
  const rows = streams.filter(({ name }) => name.toLowerCase().includes(query.toLowerCase()));
  const down = downChannelsIn(view.value, "streams");
  return (
    <ScreenFrame title="Streams">
      <DownChannels rows={down} />
      {streams.length + down.length === 0 && (
        <Empty title="No streams">
          None of the inspected nodes produces or consumes a stream. Create a stream with{" "}
          <code>node.streams.produce(…)</code>.
        </Empty>
      )}
      {streams.length > 0 && (
        <DataTable
          name="streams"
          caption="Streams"
          columns={columns}
          rows={rows}
          keyOf={({ id }) => id}
          onPick={({ id }) => updateRoute({ selected: id })}
        />
      )}
    </ScreenFrame>
  );
}
