// A notifier that uses Slack's client library as its manual shows.
package main

import (
	"github.com/slack-go/slack"
	"runner.dev/plugin"
	"runner.dev/plugin/secrets"
)

type target struct {
	URL string `json:"url"`
}

var settings = plugin.Settings(target{})

func init() { plugin.Notifier(notify) }

func notify(events []plugin.Event) error {
	for _, event := range events {
		if event.Kind != "run-finished" {
			continue
		}
		token, err := secrets.Reveal("slack")
		if err != nil {
			return err
		}
		client := slack.New(token, slack.OptionAPIURL(settings().URL))
		if _, _, err := client.PostMessage("C123", slack.MsgOptionText("the run has finished", false)); err != nil {
			return err
		}
	}
	return nil
}

func main() {}
