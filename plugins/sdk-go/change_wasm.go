//go:build wasm

package plugin

import (
	"runner.dev/plugin/internal/types"
	wit "runner.dev/plugin/internal/wit/runner_plugin_change"
)

func readChange() (Change, bool) {
	operation := wit.Operation()
	if operation == "" {
		return Change{}, false
	}
	change := Change{
		Operation:      operation,
		Run:            wit.Run(),
		Initiator:      wit.Initiator(),
		Labels:         convertLabels(wit.Labels()),
		Joining:        convertOptionalParticipant(wit.Joining()),
		Leaving:        convertOptionalParticipant(wit.Leaving()),
		LeavingIsLost:  wit.LeavingIsLost(),
		OverrideReason: wit.OverrideReason().Some(),
	}
	for _, voter := range wit.VotersAfter() {
		change.VotersAfter = append(change.VotersAfter, convertParticipant(voter))
	}
	return change, true
}

func readMemberLabels(member *Member) map[string]string {
	return convertLabels(wit.MemberLabels(member.ID()))
}

func convertOptionalParticipant(option types.Option[wit.Participant]) *Participant {
	from, ok := option.Get()
	if !ok {
		return nil
	}
	participant := convertParticipant(from)
	return &participant
}

func convertParticipant(from wit.Participant) Participant {
	return Participant{ID: from.Id.Some(), Name: from.Name, Labels: convertLabels(from.Labels)}
}

func convertLabels(from []wit.Label) map[string]string {
	labels := make(map[string]string, len(from))
	for _, label := range from {
		labels[label.Key] = label.Value
	}
	return labels
}
