//go:build !wasm

package plugin

import (
	"fmt"

	"runner.dev/plugin/internal/hook"
)

func readMemberMetric(id, name string) (Measurement, error) {
	switch answer := hook.Metrics[hook.MetricKey{MemberID: id, Name: name}].(type) {
	case Measurement:
		return answer, nil
	case error:
		return Measurement{}, answer
	default:
		return Measurement{}, fmt.Errorf("the test has set no metric %q for member %q", name, id)
	}
}
