package plugin

import "math"

// Measurement is one of a member's metrics. runner reads it once a second, if the plugin's entry in the policy names it
// under "metrics".
type Measurement struct {
	// The latest value. For a histogram, the number of its observations.
	Value float64
	// How much Value has grown per second in the window. Nil until the readings span the window.
	Rate *float64
	// The entry's quantile of a histogram's observations in the window. Nil until the readings span the window, and while
	// the window has fewer than 10 observations.
	Quantile *float64
}

// MemberMetric returns the metric that the plugin's entry calls name, of the member with this id. It needs a runner with
// contract 0.1.4.
//
// An error says why the metric is not known. The value is then NaN, so that it cannot pass for zero.
func MemberMetric(id, name string) (Measurement, error) {
	measurement, err := readMemberMetric(id, name)
	if err != nil {
		return Measurement{Value: math.NaN()}, err
	}
	return measurement, nil
}

// Metric is [MemberMetric] for this member.
func (m *Member) Metric(name string) (Measurement, error) { return MemberMetric(m.ID(), name) }
