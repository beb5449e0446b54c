package plugin

import (
	"encoding/json"
	"fmt"
)

// Fact returns the fact that rules know as change.NAME. Read a fact that can be absent as a pointer. It needs a runner with
// contract 0.1.5.
//
// An error says that this runner has no such fact, that the call is about no change, or that the fact is not a T.
func Fact[T any](name string) (T, error) {
	var value T
	text, err := readFact(name)
	if err != nil {
		return value, err
	}
	if err := json.Unmarshal([]byte(text), &value); err != nil {
		return value, fmt.Errorf("the fact %q cannot be read: %w", name, err)
	}
	return value, nil
}
