// Checks with Porcupine that a history of `pnpm soak` is linearizable. See README.md.
package main

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/anishathalye/porcupine"
)

// searchTimeMax is how long the search for an order of one part may take.
const searchTimeMax = 5 * time.Minute

func main() {
	if len(os.Args) != 2 {
		fail("usage: go run . HISTORY.json")
	}
	path := os.Args[1]
	history, err := read(path)
	if err != nil {
		fail("cannot read %s: %v", path, err)
	}
	parts := partition(prepare(history))
	var keys []string
	for key := range parts {
		keys = append(keys, key)
	}
	slices.Sort(keys)
	for _, key := range keys {
		switch result, info := porcupine.CheckOperationsVerbose(model, parts[key], searchTimeMax); result {
		case porcupine.Unknown:
			fail("undecided: the search for an order of the operations on %s took more than %v", key, searchTimeMax)
		case porcupine.Illegal:
			if err := porcupine.VisualizePath(model, info, path+".html"); err != nil {
				fail("not linearizable: the operations on %s (cannot draw them: %v)", key, err)
			}
			fail("not linearizable: the operations on %s; see %s.html", key, path)
		}
	}
	fmt.Printf("linearizable: %d operations in %d independent parts\n", len(history), len(parts))
}

func read(path string) ([]Operation, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	var history []Operation
	if err := json.Unmarshal(text, &history); err != nil {
		return nil, err
	}
	for at, operation := range history {
		if !slices.Contains([]string{"ok", "failed", "unknown"}, operation.Outcome) {
			return nil, fmt.Errorf("operation %d has the outcome %q", at, operation.Outcome)
		}
	}
	return history, nil
}

func fail(format string, values ...any) {
	fmt.Printf(format+"\n", values...)
	os.Exit(1)
}
