//go:build !wasm

package plugin

import (
	"fmt"

	"runner.dev/plugin/internal/hook"
)

func readFact(name string) (string, error) {
	text, ok := hook.Facts[name]
	if !ok {
		return "", fmt.Errorf("the test has set no fact %q", name)
	}
	return text, nil
}
