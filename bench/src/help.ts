/** The output of `pnpm bench help`. */
export const help = `Side-by-side benchmarks: ours, the ceilings and the peers, in one run.

  pnpm bench streams|sharing|confirmed|limits|topics|functions|actors|jobs|workflows|groups|data|size|replay|journal|engines|diagnostics|rights|discovery|browser|weight [--json] [--quick] [--case NAME]... [--side NAME]... [--profile FOLDER] [--page]
  pnpm bench list
  pnpm bench help

streams   Items from one producer to 1, 4 or 16 consumers, each a process of its own, on loopback.
          ours    the public API of @mosaik/streams over the libp2p transport
          tls     ceiling: length-framed node:tls 1.3, written in batches of 64 KiB
          libp2p  ceiling: a bare libp2p stream (TCP, TLS, yamux), written in batches of 64 KiB
          nats    peer: NATS, its JavaScript client and nats-server, plain TCP; left out with a
                  line on stderr where no nats-server is on the PATH
limits    What consumers of a stream cost its producer and each other: one with a filter that lets 1 % of
          the items pass, beside no consumer; a small stream alone and beside a bulk stream of the same
          connection; a reader alone and beside 1,000 consumers that do not read; 20 and 200 consumers that pass items
          on in a tree. Ours alone.
sharing   Items from one producer to a group of eight members, each a process, on loopback; the time
          until another member has the item of a killed one.
          ours    a consumer group of @mosaik/streams over the libp2p transport
          nats    peer: a queue group of core NATS, plain TCP, without acknowledgements
          redis   peer: a consumer group of Redis Streams, over a Unix socket. Each is left out with a
                  line on stderr where its server is not on the PATH
confirmed Items of 1 KiB from one process to another that stores them, with 256 sends and with 1 pending.
          ours    produce(stream, { confirm: true }) and a keeper, which syncs before it confirms
          nats    peer: JetStream with file storage, plain TCP, which does not sync before it confirms;
                  left out with a line on stderr where no nats-server is on the PATH
topics    Messages of 100 bytes over 10,000 subjects from one process to two others; broadcasts of three
          Socket.IO servers to rooms; the memory of 100,000 subscriptions, and what they add to a publish.
          ours          the public API of mosaik with default options, and its Socket.IO adapter
          nats          peer: core NATS, plain TCP; only in the cases rate-*
          redis         peer: Redis pub/sub over a Unix socket, through the package redis; for Socket.IO,
                        @socket.io/redis-adapter
          redisSharded  peer: the sharded adapter of that package; only in the cases socketio-*. Each
                        peer is left out with a line on stderr where its server is not on the PATH
functions Calls from one process to two others on loopback, with 1, 64 and 1,024 pending.
          ours       the public API of @mosaik/functions over the libp2p transport
          nats       peer: NATS request/reply, plain TCP; left out with a line on stderr where no
                     nats-server is on the PATH
          moleculer  peer: Moleculer over its TCP transporter
          grpc       peer: @grpc/grpc-js, plain HTTP/2
          http       peer: node:http, plain; only in the cases with 64 KiB of bytes in each call
actors    What clusters of actors are used for: a singleton of three processes whose process is killed or
          falls silent; calls of 64 bytes from one process to another, with 1 and 16 pending.
          ours        the public API of mosaik; oursLan: lanTimings and a lease of 1 s
          erlang      peer: global:register_name and gen_server:call of Erlang/OTP; left out with a
                      line on stderr where no erlc is on the PATH
          pekko       peer: the cluster singleton and ask of Apache Pekko, the open fork of Akka;
                      pekkoSmall: the singleton with the settings for up to five nodes. Left out with
                      a line on stderr where no mvn and javac are on the PATH
jobs      One process adds jobs to a queue and two others run them, with 1 and 64 adds pending, and
          with 20 workers; what a script uses to add one job to a backlog of a million; the
          time until the job of a killed worker runs again.
          ours            defineQueue of @mosaik/jobs, on the disks of three data nodes
          bullmqAlways    peer: BullMQ on a Redis that syncs its log before each answer
          bullmqEverysec  peer: the same, synced once a second: a crash can lose a second of jobs.
                          Both are left out with a line on stderr where no redis-server is on the PATH
workflows One process starts workflows of five steps and two others run them; the time until the workflows
          of a killed worker continue; what 100,000 sleeping workflows cost.
          ours        jobs with run.step, on the disks of three data nodes
          dbosQueue   peer: DBOS on one PostgreSQL server that syncs each commit, with a queue
          dbosDirect  peer: the same without a queue: each worker runs the workflows that it starts.
                      Both are left out with a line on stderr if the PostgreSQL server is not installed
groups    Three members on loopback, each a process, replicate values of 64 bytes: writes on disk and
          in memory, strong and weak reads, with 1 to 1,024 on their way; a killed leader.
          ours    the public API of @mosaik/groups over the libp2p transport, called in a member
          etcd    peer: etcd with its data on the same disk, called by a process beside a member;
                  left out with a line on stderr where no etcd is on the PATH
          tls     ceiling of writes: a fixed leader, node:tls and a file, without Raft or state
data      A client process against three durable data nodes, each a process, on loopback: writes, reads,
          a lock, many collections, transactions, replicas and watchers, and a process that writes once.
          ours      the public API of mosaik with default options
          etcd      peer: three members of etcd, called through the package etcd3
          bareEtcd  peer: the same members, called through a minimal and faster client. Both are left
                    out with a line on stderr where no etcd is on the PATH
size      One durable server with much data, and a client: a large value that is overwritten, millions of
          entries, a new server that catches up under load, 3 GB with a small heap, and mass expiry. Linux only.
          ours    the public API of mosaik with default options
          redis   peer: a Redis that syncs its log before each answer; left out with a line on stderr
                  where no redis-server is on the PATH
replay    Items from the history of a stream, beside live items, and beside a topic of Kafka where
          kafka-server-start.sh is on the PATH.
journal   Entries that the file storage of groups makes durable a second, one or a hundred at a time,
          beside SQLite and LevelDB on the same disk.
engines   The disk engine of the key space beside lmdb and a bare table of SQLite: processor time for a
          write and a read, memory and disk space, with values of 100 bytes, 10 KiB and 200 KiB.
diagnostics  What being looked into costs: an idle node with and without diagnostics, with one who
          looks once a second, and with ten that follow everything and ask all the time; a stream at
          its fastest alone, with ten others connected, and with these looking as greedily (at low
          priority, so that it is the node's cost). ratio is of the last two, aloneRatio of the last
          and the first, pair by pair; cpuRatio compares the producer's processor time an item.
rights    What access control costs: rates of a stream, of calls and of map writes with tickets beside those
          without, and the p99 of a peer while another one uses all of its limits. Ours alone.
discovery Networks of 10, 100, 1,000 and 5,000 simulated nodes with delays of up to 70 ms and 1 % loss:
          how fast a new node finds its peers, a changed tag spreads and a crash is noticed, what an
          idle node costs, and how that grows; nodes that all start at once; a partition. Ours alone.
          20, 50 and 100 real processes (processes-N):
          ours    nodes whose only service is discovery
          serf    peer: agents of Serf, built from its Go module; left out with a line on stderr where
                  there is no Go
browser   Items from a process to a page over WebSockets, and from a page to a page over WebRTC, in a
          real Chromium; left out with a line on stderr where there is none.
          ours    the public API of @mosaik/streams
          libp2p  ceiling: a bare libp2p stream over the same, written in batches of 64 KiB
weight    What mosaik adds to a program: packages and bytes installed, processor time until a node is ready,
          its memory at rest; the size of pages beside bare libp2p; the default codec beside JSON.stringify.
list      The names of the cases.

--json     One JSON object a line on stdout; otherwise a table.
--quick    Fewer and shorter runs: streams in under eight minutes on two cores, groups in four.
--case     Only cases with this name, or whose names begin with it. Can be repeated.
--side     Only this side. Can be repeated.
--profile  Each process writes a CPU profile of its runs to this folder.
--page     Also writes a dated page with a picture to docs/benchmarks.

Rates of streams are items delivered in a second, added up over all consumers: with sixteen, an item
that was sent once counts sixteen times. Each is the median of several runs after a warm-up; the sides take
turns. Nothing may get lost: each consumer checks that it gets every item, once, in order.
Their p50us and p99us are one-way latencies in microseconds at a tenth of our rate: from just before
the call that sends until the consumer's code holds the decoded item.

Rates of groups are of clients at the leader; those at a follower are in a part of their own. p50us
and p99us are from the call to its answer. Nothing may get lost: after each run every member must hold
as many writes as were acknowledged.

Figures differ between machines and runs. Compare only what was measured in one run.`;
