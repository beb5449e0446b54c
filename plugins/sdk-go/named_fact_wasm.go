//go:build wasm

package plugin

import (
	"errors"

	"runner.dev/plugin/internal/types"
	wit "runner.dev/plugin/internal/wit/runner_plugin_change"
)

func readFact(name string) (string, error) {
	result := wit.Fact(name)
	if result.Tag() == types.ResultErr {
		return "", errors.New(result.Err())
	}
	return result.Ok(), nil
}
