//go:build !wasm

package plugin

import "runner.dev/plugin/internal/hook"

func readChange() (Change, bool) {
	change, ok := hook.Change.(Change)
	return change, ok
}

func readMemberLabels(member *Member) map[string]string { return hook.MemberLabels(member.from) }
