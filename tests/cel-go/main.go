// Command judge evaluates CEL rules with the real cel-go and Kubernetes' libraries, for the test that compares the
// built-in plugin with them.
//
// It reads one case from each line of its standard input, and writes true or false on one line of its standard output,
// or null if cel-go refuses the expression or fails.
package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"time"

	"github.com/google/cel-go/cel"
	"github.com/google/cel-go/ext"
	kubejson "k8s.io/apimachinery/pkg/util/json"
	"k8s.io/apiserver/pkg/cel/library"
)

type testCase struct {
	Expression string          `json:"expression"`
	Facts      json.RawMessage `json:"facts"`
}

func createEnvironment() (*cel.Env, error) {
	options := []cel.EnvOption{
		cel.CrossTypeNumericComparisons(true),
		cel.OptionalTypes(),
		cel.ASTValidators(cel.ValidateDurationLiterals(), cel.ValidateTimestampLiterals(), cel.ValidateRegexLiterals()),
		ext.Strings(), ext.Lists(), ext.Math(), ext.Sets(), ext.Encoders(), ext.Bindings(), ext.TwoVarComprehensions(),
		library.URLs(), library.Regex(), library.Lists(library.ListsVersion(1)), library.Quantity(),
		library.IP(), library.CIDR(), library.SemverLib(library.SemverVersion(1)),
		cel.Variable("time", cel.TimestampType),
		cel.Variable("now", cel.IntType),
	}
	for _, name := range []string{"cluster", "change", "newcomer"} {
		options = append(options, cel.Variable(name, cel.DynType))
	}
	return cel.NewEnv(options...)
}

func evaluate(environment *cel.Env, c testCase) (any, error) {
	// Kubernetes' decoder keeps whole numbers as integers.
	var facts map[string]any
	if err := kubejson.Unmarshal(c.Facts, &facts); err != nil {
		log.Fatal(err)
	}
	facts["time"] = time.UnixMilli(facts["now"].(int64)).UTC()

	tree, issues := environment.Compile(c.Expression)
	if issues.Err() != nil {
		return nil, issues.Err()
	}
	program, err := environment.Program(tree)
	if err != nil {
		return nil, err
	}
	value, _, err := program.Eval(facts)
	if err != nil {
		return nil, err
	}
	if answer, ok := value.Value().(bool); ok {
		return answer, nil
	}
	return nil, fmt.Errorf("gives %v", value)
}

func main() {
	environment, err := createEnvironment()
	if err != nil {
		log.Fatal(err)
	}
	cases, answers := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	for {
		var c testCase
		if err := cases.Decode(&c); errors.Is(err, io.EOF) {
			return
		} else if err != nil {
			log.Fatal(err)
		}
		answer, err := evaluate(environment, c)
		if err != nil {
			fmt.Fprintf(os.Stderr, "%s: %v\n", c.Expression, err)
		}
		if err := answers.Encode(answer); err != nil {
			log.Fatal(err)
		}
	}
}
