package main

import (
	"fmt"
	"math/rand/v2"
	"time"

	"runner.dev/plugin"
)

type target struct {
	URL string `json:"url"`
}

var _ = plugin.Settings(target{})

func init() { plugin.HealthCheck(check) }

func check(*plugin.Cluster, *plugin.Newcomer) ([]plugin.Finding, error) {
	if _, err := time.LoadLocation("Europe/Berlin"); err != nil {
		return nil, err
	}
	return []plugin.Finding{{Severity: plugin.Error, Code: "drawn", Message: fmt.Sprintf("<%d>", rand.Uint64())}}, nil
}
