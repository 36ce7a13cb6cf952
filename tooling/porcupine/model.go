package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"

	"github.com/anishathalye/porcupine"
)

// Value is a string, a number or null, as its JSON text. A key without a value is null.
type Value string

const absent Value = "null"

func (value *Value) UnmarshalJSON(text []byte) error {
	*value = Value(text)
	return nil
}

func (value Value) MarshalJSON() ([]byte, error) { return []byte(value), nil }

// Values is the content of some keys.
type Values map[string]Value

func (values Values) get(key string) Value {
	if value, ok := values[key]; ok {
		return value
	}
	return absent
}

// Operation is one atomic step of a client. README.md describes its fields.
type Operation struct {
	Client     int     `json:"client"`
	Name       string  `json:"name"`
	CalledAt   float64 `json:"calledAt"`
	ReturnedAt float64 `json:"returnedAt"`
	Outcome    string  `json:"outcome"`
	Reads      Values  `json:"reads,omitempty"`
	Excluded   Values  `json:"excluded,omitempty"`
	Writes     Values  `json:"writes,omitempty"`
	Increments string  `json:"increments,omitempty"`

	// How many increments of the same key with an unknown outcome were called before this one.
	turn int
}

func (operation Operation) keys() []string {
	var keys []string
	for _, values := range []Values{operation.Reads, operation.Excluded, operation.Writes} {
		for key := range values {
			keys = append(keys, key)
		}
	}
	if operation.Increments != "" {
		keys = append(keys, operation.Increments)
	}
	return keys
}

func (operation Operation) matches(state Values) bool {
	for key, value := range operation.Reads {
		if state.get(key) != value {
			return false
		}
	}
	for key, value := range operation.Excluded {
		if state.get(key) == value {
			return false
		}
	}
	return true
}

// model is a store of keys in which each operation compares and writes any number of them at one moment.
var model = porcupine.Model{
	Init:              func() any { return Values{} },
	Step:              func(state, input, _ any) (bool, any) { return step(state.(Values), input.(Operation)) },
	Equal:             func(one, other any) bool { return maps.Equal(one.(Values), other.(Values)) },
	DescribeOperation: func(input, _ any) string { return show(input) },
	DescribeState:     show,
}

// step applies an operation. One with an unknown outcome never returns, so that the search can put it after all others,
// which is the same as if it had never been applied.
func step(state Values, operation Operation) (bool, Values) {
	if !operation.matches(state) {
		return operation.Outcome == "unknown", state
	}
	if operation.Outcome == "failed" {
		return true, state
	}
	next := maps.Clone(state)
	maps.Copy(next, operation.Writes)
	if key := operation.Increments; key != "" {
		// These increments differ only in when they were called, so one order stands for all others.
		turns := key + " (unknown increments)"
		if count(state.get(turns)) != operation.turn {
			return false, state
		}
		next[turns] = Value(strconv.Itoa(operation.turn + 1))
		next[key] = Value(strconv.Itoa(count(state.get(key)) + 1))
	}
	return true, next
}

// prepare turns a history into the input of Porcupine. The search is exponential in the number of operations with an
// unknown outcome, so it first settles those whose fate does not need a search.
func prepare(history []Operation) []porcupine.Operation {
	type entry struct {
		key   string
		value Value
	}
	mentioned := map[entry]bool{}
	firstSeenAt := map[entry]float64{}
	compared := map[string]bool{}
	for _, operation := range history {
		for key, value := range operation.Reads {
			read := entry{key, value}
			mentioned[read] = true
			at, isSeen := firstSeenAt[read]
			if operation.Outcome != "unknown" && (!isSeen || operation.ReturnedAt < at) {
				firstSeenAt[read] = operation.ReturnedAt
			}
		}
		for key := range operation.Excluded {
			compared[key] = true
		}
	}

	history = slices.Clone(history)
	slices.SortStableFunc(history, func(one, other Operation) int { return cmp.Compare(one.CalledAt, other.CalledAt) })
	turns := map[string]int{}
	var prepared []porcupine.Operation
	for _, operation := range history {
		if operation.Outcome == "unknown" {
			operation.ReturnedAt = neverMs
			matters := operation.Increments != ""
			for key, value := range operation.Writes {
				// A comparison that failed may have seen the value without saying so.
				matters = matters || mentioned[entry{key, value}] || compared[key]
				// No other operation writes this value, so it was applied before the first one that saw it returned.
				if at, isSeen := firstSeenAt[entry{key, value}]; isSeen {
					operation.Outcome = "ok"
					operation.ReturnedAt = max(operation.CalledAt, min(operation.ReturnedAt, at))
				}
			}
			if !matters {
				continue
			}
			operation.turn = turns[operation.Increments]
			turns[operation.Increments]++
		}
		if len(operation.keys()) > 0 {
			prepared = append(prepared, porcupine.Operation{
				ClientId: operation.Client,
				Input:    operation,
				Call:     int64(math.Floor(operation.CalledAt * 1e3)),
				Return:   int64(math.Ceil(operation.ReturnedAt * 1e3)),
			})
		}
	}
	return prepared
}

// neverMs is later than the end of any history.
const neverMs = 1e15

// partition splits operations into parts that share no key, by the least key of each. A history is linearizable if each
// part is.
func partition(operations []porcupine.Operation) map[string][]porcupine.Operation {
	parents := map[string]string{}
	root := func(key string) string {
		for parent, ok := parents[key]; ok; parent, ok = parents[key] {
			key = parent
		}
		return key
	}
	for _, operation := range operations {
		keys := operation.Input.(Operation).keys()
		for _, key := range keys[1:] {
			if one, other := root(keys[0]), root(key); one != other {
				parents[max(one, other)] = min(one, other)
			}
		}
	}
	parts := map[string][]porcupine.Operation{}
	for _, operation := range operations {
		key := root(operation.Input.(Operation).keys()[0])
		parts[key] = append(parts[key], operation)
	}
	return parts
}

// count reads a counter, which starts at zero.
func count(value Value) int {
	number, _ := strconv.Atoi(string(value))
	return number
}

func show(value any) string {
	text, err := json.Marshal(value)
	if err != nil {
		return fmt.Sprint(value)
	}
	return string(text)
}
