// Package nohttp makes the requests of net/http fail with their true cause. `runner plugin build` imports it if the
// program uses net/http and the project does not declare the capability http.
package nohttp

import (
	"errors"
	"net/http"

	"runner.dev/plugin/internal/transport"
)

var errUndeclared = errors.New(`to send requests, add "http" to the capabilities in runner-plugin.toml`)

func init() {
	transport.Install(func(*http.Request) (*http.Response, error) { return nil, errUndeclared })
}
