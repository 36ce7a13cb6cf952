// A member of a hashicorp/raft cluster, with the same machine and the same load as ../worker.ts.
//
// Its arguments are its folder, its own address and the addresses of all members. It answers each
// line of JSON on its standard input with one line on its standard output.
package main

import (
	"encoding/json"
	"io"
	"log"
	"maps"
	"math/rand/v2"
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"
)

const pending = 128

// accounts is the command, which increments the nonces of Count accounts.
type accounts struct{ First, Count int }

// nonces is the machine, and a copy of it is a snapshot.
type nonces map[string]int

func (state nonces) Apply(entry *raft.Log) any {
	var command accounts
	check(json.Unmarshal(entry.Data, &command))
	for offset := range command.Count {
		state["account-"+strconv.Itoa(command.First+offset)]++
	}
	return len(state)
}

func (state nonces) Snapshot() (raft.FSMSnapshot, error) { return maps.Clone(state), nil }

func (state nonces) Restore(source io.ReadCloser) error {
	clear(state)
	return json.NewDecoder(source).Decode(&state)
}

func (state nonces) Persist(sink raft.SnapshotSink) error {
	check(json.NewEncoder(sink).Encode(state))
	return sink.Close()
}

func (nonces) Release() {}

func join(folder, own string, all []string) *raft.Raft {
	config := raft.DefaultConfig()
	config.LocalID = raft.ServerID(own)
	config.LogLevel = "off"
	// With these two settings, all pending commands can share one sync, as they do in mosaik.
	config.BatchApplyCh = true
	config.MaxAppendEntries = pending

	check(os.MkdirAll(folder, 0o700))
	store := must(wal.Open(folder)) // It syncs each append before it returns.
	cached := must(raft.NewLogCache(4096, store))
	snapshots := must(raft.NewFileSnapshotStore(folder, 1, io.Discard))
	transport := must(raft.NewTCPTransport(own, nil, 3, 10*time.Second, io.Discard))
	var cluster raft.Configuration
	for _, address := range all {
		server := raft.Server{ID: raft.ServerID(address), Address: raft.ServerAddress(address)}
		cluster.Servers = append(cluster.Servers, server)
	}
	check(raft.BootstrapCluster(config, cached, store, snapshots, transport, cluster))
	return must(raft.NewRaft(config, nonces{}, cached, store, snapshots, transport))
}

// isLeader waits until the member knows a leader.
func isLeader(member *raft.Raft) bool {
	for deadline := time.Now().Add(30 * time.Second); member.Leader() == ""; {
		if time.Now().After(deadline) {
			log.Fatal("the cluster has no leader")
		}
		time.Sleep(20 * time.Millisecond)
	}
	return member.State() == raft.Leader
}

func execute(member *raft.Raft, command accounts, entries int) {
	result := member.Apply(must(json.Marshal(command)), 0)
	check(result.Error())
	if result.Response() != entries {
		log.Fatalf("the state has %v entries instead of %d", result.Response(), entries)
	}
}

type request struct {
	Call         string
	Entries      int
	Ms, CountMax int64
}

// rate executes commands until the time is up or CountMax have begun, and returns their number per second.
func rate(member *raft.Raft, load request) float64 {
	var begun, done atomic.Int64
	var lanes sync.WaitGroup
	start := time.Now()
	lanes.Add(pending)
	for range pending {
		go func() {
			defer lanes.Done()
			for time.Since(start).Milliseconds() < load.Ms && (load.CountMax == 0 || begun.Add(1) <= load.CountMax) {
				execute(member, accounts{rand.IntN(load.Entries), 1}, load.Entries)
				done.Add(1)
			}
		}()
	}
	lanes.Wait()
	return float64(done.Load()) / time.Since(start).Seconds()
}

func main() {
	member := join(os.Args[1], os.Args[2], os.Args[3:])
	input, output := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	for input.More() {
		var asked request
		check(input.Decode(&asked))
		var answer any
		switch asked.Call {
		case "isLeader":
			answer = isLeader(member)
		case "fill":
			execute(member, accounts{0, asked.Entries}, asked.Entries)
		case "rate":
			answer = rate(member, asked)
		default:
			log.Fatalf("there is no call %q", asked.Call)
		}
		check(output.Encode(answer))
	}
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[Value any](value Value, err error) Value {
	check(err)
	return value
}
