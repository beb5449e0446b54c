// Command check-history asks Porcupine whether a history of requests to registers is linearizable.
//
// Its argument is a file with one request in JSON per line. It prints Ok, Illegal, or Unknown if the
// search took too long, and exits with 0 only for Ok.
package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"os"
	"slices"
	"time"

	"github.com/anishathalye/porcupine"
)

const searchTimeout = time.Minute

// A request is a read, a write or a compare-and-swap. The empty value stands for a missing key.
type request struct {
	Client   int
	Key      string
	Action   string
	Expected string
	Value    string
	Called   int64
	// Answer is nil if the outcome is unknown.
	Answer *answer
}

type answer struct {
	Returned int64
	// Found is the key's value before the request.
	Found      string
	HasWritten bool
}

var registers = porcupine.Model{
	Partition: partitionByKey,
	Init:      func() any { return "" },
	Step: func(state, input, _ any) (bool, any) {
		return apply(state.(string), input.(request))
	},
}

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "usage: check-history FILE")
		os.Exit(2)
	}
	history, err := readHistory(os.Args[1])
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(2)
	}
	verdict := porcupine.CheckOperationsTimeout(registers, toOperations(history), searchTimeout)
	fmt.Println(verdict)
	if verdict != porcupine.Ok {
		os.Exit(1)
	}
}

func readHistory(path string) ([]request, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()

	var history []request
	for decoder := json.NewDecoder(file); decoder.More(); {
		var next request
		if err := decoder.Decode(&next); err != nil {
			return nil, fmt.Errorf("request %d: %w", len(history)+1, err)
		}
		if !slices.Contains([]string{"read", "write", "swap"}, next.Action) {
			return nil, fmt.Errorf("request %d: unknown action %q", len(history)+1, next.Action)
		}
		history = append(history, next)
	}
	if !slices.ContainsFunc(history, func(r request) bool { return r.Answer != nil }) {
		return nil, errors.New("no request has an answer, so there is nothing to check")
	}
	return history, nil
}

// apply returns whether the answer fits a register with this value, and the value afterwards.
func apply(value string, r request) (bool, string) {
	writes := r.Action == "write" || (r.Action == "swap" && r.Expected == value)
	fits := r.Answer == nil || (r.Answer.Found == value && r.Answer.HasWritten == writes)
	if writes {
		return fits, r.Value
	}
	return fits, value
}

// toOperations keeps a request without an answer open for ever. Each one doubles the search, so it is
// left out if no answer has its value and no swap expects it. That changes no verdict: every answer
// names the value that it found, so nothing can depend on such a request, and it may as well come last.
func toOperations(history []request) []porcupine.Operation {
	isUsed := map[string]bool{}
	for _, r := range history {
		isUsed[r.Expected] = true
		if r.Answer != nil {
			isUsed[r.Answer.Found] = true
		}
	}

	var operations []porcupine.Operation
	for _, r := range history {
		operation := porcupine.Operation{ClientId: r.Client, Input: r, Call: r.Called, Return: math.MaxInt64}
		if r.Answer != nil {
			operation.Return = r.Answer.Returned
		} else if r.Action == "read" || !isUsed[r.Value] {
			continue
		}
		operations = append(operations, operation)
	}
	return operations
}

func partitionByKey(operations []porcupine.Operation) [][]porcupine.Operation {
	byKey := map[string][]porcupine.Operation{}
	for _, operation := range operations {
		key := operation.Input.(request).Key
		byKey[key] = append(byKey[key], operation)
	}
	return slices.Collect(maps.Values(byKey))
}
