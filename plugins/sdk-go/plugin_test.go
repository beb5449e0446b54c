//go:build !wasm

package plugin_test

import (
	"errors"
	"log/slog"
	"math"
	"slices"
	"testing"
	"time"

	"runner.dev/plugin"
	"runner.dev/plugin/http"
	"runner.dev/plugin/plugintest"
)

// The settings of another role.
var words = plugin.Settings(struct {
	Prefix string `json:"prefix"`
}{"runner"})

type limits struct {
	MaxLag uint64 `json:"maxLag"`
}

var settings = plugin.Settings(limits{MaxLag: 100}, func(l limits) []plugin.Problem {
	if l.MaxLag == 13 {
		return []plugin.Problem{{Path: "maxLag", Message: "13 is unlucky"}}
	}
	return nil
})

func TestSettingsHaveDefaultsAndProblems(t *testing.T) {
	if settings().MaxLag != 100 {
		t.Fatal(settings())
	}
	plugintest.UseSettings(t, `{"maxLag": 7, "prefix": "p"}`)
	if settings().MaxLag != 7 || words().Prefix != "p" {
		t.Fatal(settings())
	}
	for text, want := range map[string][]plugin.Problem{
		`{}`:                         nil,
		`{"maxLag": 0, "prefix": 1}`: {{Path: "prefix", Message: "expected a text, not 1"}},
		`{"maxLag": 13}`:             {{Path: "maxLag", Message: "13 is unlucky"}},
		`{"maxlag": 13}`:             {{Path: "maxlag", Message: "unknown setting, expected one of prefix, maxLag"}},
	} {
		if found := plugintest.Problems(text); !slices.Equal(found, want) {
			t.Errorf("%s: %v", text, found)
		}
	}
}

func TestFactsAreRead(t *testing.T) {
	c := plugintest.Cluster{Members: []plugintest.Member{
		{Name: "a", Reachable: true, Version: "3.5.16", RoundTrip: time.Millisecond}, {Name: "b", Reachable: true, Leader: true},
		{Name: "c"}, {Name: "d", Role: plugin.Learner},
	}}.Build()
	if c.Leader().Name() != "b" || c.Quorum() != 2 || c.FaultTolerance() != 0 || len(c.Members()) != 4 {
		t.Fatal(c)
	}
	if _, ok := c.Members()[2].Version(); ok {
		t.Fatal("c does not answer")
	}
	if took, ok := c.Members()[0].RoundTrip(); !ok || took != time.Millisecond {
		t.Fatal(took)
	}
	if (plugintest.Cluster{}).Build().Leader() != nil {
		t.Fatal("there is no leader")
	}
}

func TestWindowsHaveAnEnd(t *testing.T) {
	window := plugintest.Samples(plugintest.Sample{Lag: 1}, plugintest.Sample{Lag: 2}, plugintest.Sample{LeaderIndex: 9, AppliedIndex: 6})
	var lags []uint64
	for _, sample := range window.Last(2) {
		lags = append(lags, sample.Lag())
	}
	for sample := range window.All() {
		lags = append(lags, sample.Lag())
	}
	if !slices.Equal(lags, []uint64{2, 3, 1, 2, 3}) || len(window.Last(9)) != 3 || len(window.Last(-1)) != 0 {
		t.Fatal(lags)
	}
	if newest, ok := window.Newest(); !ok || newest.Lag() != 3 {
		t.Fatal(newest)
	}
	if _, ok := plugintest.Samples().Newest(); ok {
		t.Fatal("there is none")
	}
}

func TestVerdictsSayThemselves(t *testing.T) {
	for want, v := range map[string]plugin.Verdict{
		"approve":           plugin.Approve(),
		"wait: 100%":        plugin.Wait("100%"),
		"wait (500ms): 3":   plugin.Wait("%d", 3).RetryAfter(500 * time.Millisecond),
		"reject: elections": plugin.Reject("elections"),
		"no verdict":        {},
	} {
		if v.String() != want {
			t.Errorf("%q, not %q", v, want)
		}
	}
}

func TestTheLogIsReadable(t *testing.T) {
	var lines []string
	plugintest.Log(t, func(level, message string) { lines = append(lines, level+" "+message) })
	plugin.Infof("%d members", 3)
	plugin.Logger().With("run", 1).WithGroup("m").Warn("slow", "name", "node 1", slog.Group("rtt", "us", 7), "empty", "")
	want := []string{"info 3 members", `warn slow run=1 m.name="node 1" m.rtt.us=7 m.empty=""`}
	if !slices.Equal(lines, want) {
		t.Fatal(lines)
	}
}

func TestCapabilitiesAreFaked(t *testing.T) {
	if _, err := http.Get("https://a.test"); err == nil || err.Error() != "unavailable: there is no host in a test: set http.Fake" {
		t.Fatal(err)
	}
	http.Fake = func(r http.Request) (*http.Response, error) {
		return &http.Response{Status: 200, Headers: []http.Header{{Name: "x", Value: r.Method}}}, nil
	}
	defer func() { http.Fake = nil }()
	if response, err := http.Get("https://a.test"); err != nil || response.Header("x") != "GET" {
		t.Fatal(err)
	}
}

func TestTheChangeAndLabelsAreMadeUp(t *testing.T) {
	t.Run("with a change", func(t *testing.T) {
		plugintest.SetChange(t, plugin.Change{Operation: plugin.OperationRemove, Leaving: &plugin.Participant{Name: "cp-3"}})
		if change, ok := plugin.CurrentChange(); !ok || change.Operation != "remove" || change.Leaving.Name != "cp-3" {
			t.Fatal(change, ok)
		}
	})
	if change, ok := plugin.CurrentChange(); ok {
		t.Fatal("the change outlasts its test:", change)
	}
	member := plugintest.Member{Labels: map[string]string{"zone": "a"}}.Build()
	if labels := member.Labels(); labels["zone"] != "a" {
		t.Fatal(labels)
	}
}

func TestTheAuthorAndPoliciesAreMadeUp(t *testing.T) {
	t.Run("without a change", func(t *testing.T) {
		plugintest.SetAuthor(t, plugin.Identity{User: "root", SudoUser: "ada"})
		plugintest.SetPolicies(t, plugin.Policy{Name: "prod"})
		if author, ok := plugin.Author(); !ok || author.SudoUser != "ada" {
			t.Fatal(author, ok)
		}
		if policies := plugin.Policies(); !slices.Equal(policies, []plugin.Policy{{Name: "prod"}}) {
			t.Fatal(policies)
		}
	})
	if author, ok := plugin.Author(); ok || len(plugin.Policies()) != 0 {
		t.Fatal("the facts outlast their test:", author, plugin.Policies())
	}
}

func TestTheHistoryIsMadeUp(t *testing.T) {
	t.Run("readable, then unreadable", func(t *testing.T) {
		plugintest.SetHistory(t, plugin.HistoryEntry{Operation: plugin.OperationJoin, Member: "cp-3"})
		if entries, err := plugin.History(); err != nil || len(entries) != 1 || entries[0].Member != "cp-3" {
			t.Fatal(entries, err)
		}
		noLeader := errors.New("no leader")
		plugintest.SetHistoryError(t, noLeader)
		if entries, err := plugin.History(); !errors.Is(err, noLeader) {
			t.Fatal(entries, err)
		}
	})
	if entries, err := plugin.History(); err != nil || len(entries) != 0 {
		t.Fatal("the history outlasts its test:", entries, err)
	}
}

func TestFactsAreMadeUp(t *testing.T) {
	t.Run("one fact is set, and another is absent", func(t *testing.T) {
		plugintest.SetFact(t, "leavingIsLost", "true")
		plugintest.SetFact(t, "overrideReason", "null")
		if lost, err := plugin.Fact[bool]("leavingIsLost"); err != nil || !lost {
			t.Fatal(lost, err)
		}
		if reason, err := plugin.Fact[*string]("overrideReason"); err != nil || reason != nil {
			t.Fatal(reason, err)
		}
		if text, err := plugin.Fact[string]("leavingIsLost"); err == nil {
			t.Fatal("a truth value passes for a text:", text)
		}
	})
	if lost, err := plugin.Fact[bool]("leavingIsLost"); err == nil {
		t.Fatal("the fact outlasts its test:", lost)
	}
}

func TestMetricsAreMadeUp(t *testing.T) {
	member := plugintest.Member{ID: "a1"}.Build()
	t.Run("one member is measured, and another is unreachable", func(t *testing.T) {
		rate, unreachable := 4.5, errors.New("unreachable")
		plugintest.SetMetric(t, "a1", "fsync", plugin.Measurement{Value: 120, Rate: &rate})
		plugintest.SetMetricError(t, "b2", "fsync", unreachable)
		if m, err := member.Metric("fsync"); err != nil || m.Value != 120 || *m.Rate != 4.5 || m.Quantile != nil {
			t.Fatal(m, err)
		}
		if m, err := plugin.MemberMetric("b2", "fsync"); !errors.Is(err, unreachable) || !math.IsNaN(m.Value) {
			t.Fatal(m, err)
		}
		if m, err := member.Metric("fsnyc"); err == nil {
			t.Fatal("an unknown metric has a value:", m)
		}
	})
	if m, err := member.Metric("fsync"); err == nil {
		t.Fatal("the metric outlasts its test:", m)
	}
}
