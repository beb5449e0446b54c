// Package hook lets plugintest reach into the package plugin, in tests without WebAssembly.
package hook

import (
	"runner.dev/plugin/internal/source"
	"time"
)

// Makers of the package plugin's types, and its settings.
var (
	Cluster  func(source.Cluster) any
	Member   func(source.Member) any
	Newcomer func(source.Newcomer) any
	Samples  func(source.Samples) any
	Validate func(settings string) any
	Load     func(settings string) error
)

// Change is the plugin.Change that a test has set, or nil.
var Change any

// What a test has set, or nil.
var (
	Author   any // plugin.Identity
	Policies any // []plugin.Policy
	History  any // []plugin.HistoryEntry, or an error
)

// Facts has the JSON that a test has set, by name.
var Facts map[string]string

// MetricKey names one metric of one member.
type MetricKey struct{ MemberID, Name string }

// Metrics has the plugin.Measurement or the error that a test has set.
var Metrics map[MetricKey]any

// MemberLabels returns the labels of a member that plugintest has made.
var MemberLabels func(source.Member) map[string]string

// What the host would answer.
var (
	Settings = "{}"
	Now      = time.UnixMilli(1_767_225_600_000).UTC()
	Log      = func(level, message string) { println(level + ": " + message) }
)
