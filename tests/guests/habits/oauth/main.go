// A health check that logs in with OAuth2 client credentials, as the library's manual shows, and signs its request.
package main

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/json"
	"fmt"

	"golang.org/x/oauth2/clientcredentials"
	"runner.dev/plugin"
	"runner.dev/plugin/secrets"
)

type target struct {
	URL string `json:"url"`
}

var settings = plugin.Settings(target{})

func init() { plugin.HealthCheck(check) }

func check(_ *plugin.Cluster, newcomer *plugin.Newcomer) ([]plugin.Finding, error) {
	secret, err := secrets.Reveal("client")
	if err != nil {
		return nil, err
	}
	login := clientcredentials.Config{ClientID: "runner", ClientSecret: secret, TokenURL: settings().URL + "token"}
	proof := hmac.New(sha256.New, []byte(secret))
	proof.Write([]byte(newcomer.Name()))
	response, err := login.Client(context.Background()).Get(fmt.Sprintf("%sticket?proof=%x", settings().URL, proof.Sum(nil)))
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	var ticket struct{ State string }
	if err := json.NewDecoder(response.Body).Decode(&ticket); err != nil {
		return nil, err
	}
	return []plugin.Finding{{Severity: plugin.Error, Code: "ticket", Message: "the ticket is " + ticket.State}}, nil
}

func main() {}
