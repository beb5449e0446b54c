//go:build wasm

package plugin

import (
	"errors"

	"runner.dev/plugin/internal/types"
	wit "runner.dev/plugin/internal/wit/runner_plugin_change"
)

func readMemberMetric(id, name string) (Measurement, error) {
	result := wit.MemberMetric(id, name)
	if result.Tag() == types.ResultErr {
		return Measurement{}, errors.New(result.Err())
	}
	from := result.Ok()
	return Measurement{
		Value:    from.Value,
		Rate:     convertOptionalNumber(from.Rate),
		Quantile: convertOptionalNumber(from.Quantile),
	}, nil
}

func convertOptionalNumber(option types.Option[float64]) *float64 {
	number, ok := option.Get()
	if !ok {
		return nil
	}
	return &number
}
