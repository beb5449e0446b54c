package main

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"log"
	"net/http"
	"strings"
	"time"

	"runner.dev/plugin"
)

type target struct {
	URL string `json:"url"`
}

var settings = plugin.Settings(target{})

func init() { plugin.HealthCheck(check) }

func check(_ *plugin.Cluster, newcomer *plugin.Newcomer) ([]plugin.Finding, error) {
	fmt.Println("printed in", time.Now().Year())
	log.Print("logged")
	request, err := http.NewRequest("POST", settings().URL, strings.NewReader(fmt.Sprintf(`{"node": %q}`, newcomer.Name())))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Content-Type", "application/json")
	request.Header.Set("X-Request-Id", rand.Text())
	response, err := (&http.Client{Timeout: 9 * time.Second}).Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	var answer struct{ City string }
	if err := json.NewDecoder(response.Body).Decode(&answer); err != nil {
		return nil, err
	}
	message := fmt.Sprintf("%d %s %s", response.StatusCode, response.Header.Get("Via"), answer.City)
	return []plugin.Finding{{Severity: plugin.Warning, Code: "answered", Message: message}}, nil
}
