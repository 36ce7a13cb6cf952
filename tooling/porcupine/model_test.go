package main

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/anishathalye/porcupine"
)

// at describes an operation that is called at a time and, unless its outcome is unknown, returns just after it.
func at(ms int, outcome, fields string) string {
	return fmt.Sprintf(`{"calledAt":%d,"returnedAt":%d.5,"outcome":%q,%s}`, ms, ms, outcome, fields)
}

func TestHistories(t *testing.T) {
	setA, setB, getA := `"writes":{"x":"a"}`, `"writes":{"x":"b"}`, `"reads":{"x":"a"}`
	getB, notA, increment := `"reads":{"x":"b"}`, `"excluded":{"x":"a"}`, `"increments":"n"`
	transfer := `"reads":{"x":null,"y":null},"writes":{"x":"a","y":"a"}`
	for _, example := range []struct {
		name           string
		isLinearizable bool
		history        []string
	}{
		{"a read of the last write", true, []string{at(1, "ok", setA), at(2, "ok", getA)}},
		{"a stale read", false, []string{at(1, "ok", setA), at(2, "ok", setB), at(3, "ok", getA)}},
		{"a read beside a write", true, []string{at(1, "ok", setA), at(2, "ok", setB), at(2, "ok", getA)}},
		{"a failed write that is read", false, []string{at(1, "failed", setA), at(2, "ok", getA)}},
		{"an unknown write that is never applied", true, []string{at(1, "ok", setA), at(2, "unknown", setB), at(3, "ok", getA)}},
		{"an unknown write that is applied late", true, []string{at(1, "unknown", setA), at(2, "ok", setB), at(3, "ok", getA)}},
		{"an unknown write that is read before its call", false, []string{at(1, "ok", getA), at(2, "unknown", setA)}},
		{"an unknown write that is applied twice", false, []string{at(1, "unknown", setA), at(2, "ok", getA), at(3, "ok", setB), at(4, "ok", getA)}},
		{"a comparison that fails without a reason", false, []string{at(1, "ok", setA), at(2, "failed", notA)}},
		{"a comparison that fails because of an unknown write", true, []string{at(1, "ok", setA), at(2, "unknown", setB), at(3, "failed", notA)}},
		{"an unknown write that builds on another", true, []string{at(1, "unknown", setA), at(2, "unknown", getA+","+setB), at(3, "ok", getB)}},
		{"one of two unknown increments", true, []string{at(1, "unknown", increment), at(2, "unknown", increment), at(3, "ok", `"reads":{"n":1}`)}},
		{"an increment that is applied twice", false, []string{at(1, "unknown", increment), at(2, "ok", `"reads":{"n":2}`), at(3, "unknown", increment)}},
		{"a whole transaction", true, []string{at(1, "ok", transfer), at(1, "ok", `"reads":{"x":"a","y":"a"}`)}},
		{"half a transaction", false, []string{at(1, "unknown", transfer), at(1, "ok", `"reads":{"x":"a","y":null}`)}},
		{"a lost update", false, []string{at(1, "ok", transfer), at(1, "ok", `"reads":{"y":null},"writes":{"y":"b"}`)}},
	} {
		t.Run(example.name, func(t *testing.T) {
			var history []Operation
			if err := json.Unmarshal([]byte("["+strings.Join(example.history, ",")+"]"), &history); err != nil {
				t.Fatal(err)
			}
			isLinearizable := true
			for _, part := range partition(prepare(history)) {
				isLinearizable = isLinearizable && porcupine.CheckOperations(model, part)
			}
			if isLinearizable != example.isLinearizable {
				t.Errorf("linearizable: got %v, want %v", isLinearizable, example.isLinearizable)
			}
		})
	}
}
