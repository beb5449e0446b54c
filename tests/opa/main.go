// Command judge evaluates Rego rules with the real OPA, for the test that compares the built-in plugin with it.
//
// It reads one case from each line of its standard input, and writes the results of the rule `deny` on one line of its
// standard output, or null if OPA refuses the module or fails.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"os"

	"github.com/open-policy-agent/opa/v1/rego"
)

type testCase struct {
	Module string `json:"module"`
	Input  any    `json:"input"`
}

func evaluate(c testCase) (any, error) {
	query := rego.New(
		rego.Query("data.etcd.deny"),
		rego.Module("case.rego", c.Module),
		rego.Input(c.Input),
		rego.StrictBuiltinErrors(true),
	)
	results, err := query.Eval(context.Background())
	if err != nil {
		return nil, err
	}
	if len(results) == 0 {
		return []any{}, nil
	}
	return results[0].Expressions[0].Value, nil
}

func main() {
	cases, answers := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	cases.UseNumber()
	for {
		var c testCase
		if err := cases.Decode(&c); errors.Is(err, io.EOF) {
			return
		} else if err != nil {
			log.Fatal(err)
		}
		answer, err := evaluate(c)
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
		}
		if err := answers.Encode(answer); err != nil {
			log.Fatal(err)
		}
	}
}
