//go:build !wasm

package plugin

import (
	"slices"

	"runner.dev/plugin/internal/hook"
)

func readAuthor() (Identity, bool) {
	author, ok := hook.Author.(Identity)
	return author, ok
}

func readPolicies() []Policy {
	policies, _ := hook.Policies.([]Policy)
	return slices.Clone(policies)
}

func readHistory() ([]HistoryEntry, error) {
	if err, ok := hook.History.(error); ok {
		return nil, err
	}
	entries, _ := hook.History.([]HistoryEntry)
	// runner answers each call with a new list, which a plugin may reverse or filter in place.
	return slices.Clone(entries), nil
}
