//go:build wasm

package plugin

import (
	"errors"

	"runner.dev/plugin/internal/types"
	wit "runner.dev/plugin/internal/wit/runner_plugin_change"
)

func readAuthor() (Identity, bool) { return convertIdentity(wit.Author()) }

func readPolicies() []Policy { return convertPolicies(wit.Policies()) }

func readHistory() ([]HistoryEntry, error) {
	result := wit.History()
	if result.Tag() == types.ResultErr {
		return nil, errors.New(result.Err())
	}
	var entries []HistoryEntry
	for _, entry := range result.Ok() {
		entries = append(entries, convertHistoryEntry(entry))
	}
	return entries, nil
}

func convertHistoryEntry(from wit.HistoryEntry) HistoryEntry {
	entry := HistoryEntry{
		Operation:        from.Operation,
		Time:             fromMs(from.AtMs),
		Run:              from.Run.Some(),
		Member:           from.Member.Some(),
		Initiator:        from.Initiator.Some(),
		Labels:           convertLabels(from.Labels),
		Policies:         convertPolicies(from.Policies),
		OverrideReason:   from.OverrideReason.Some(),
		Outcome:          from.Outcome.Some(),
		HasChangedVoters: from.HasChangedVoters,
	}
	if author, ok := convertIdentity(from.Author); ok {
		entry.Author = &author
	}
	return entry
}

func convertIdentity(option types.Option[wit.Identity]) (Identity, bool) {
	from, ok := option.Get()
	return Identity{User: from.User, SudoUser: from.SudoUser.Some(), Host: from.Host}, ok
}

func convertPolicies(from []wit.Policy) []Policy {
	var policies []Policy
	for _, policy := range from {
		policies = append(policies, Policy(policy))
	}
	return policies
}
