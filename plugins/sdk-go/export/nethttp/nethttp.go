// Package nethttp sends the requests of net/http's default transport through runner. `runner plugin build` imports it
// if the program uses net/http and the project declares the capability http.
package nethttp

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"time"

	"runner.dev/plugin"
	runnerhttp "runner.dev/plugin/http"
	"runner.dev/plugin/internal/transport"
)

func init() { transport.Install(roundTrip) }

// timeoutError is a plugin.Failure that clients also recognise as a timeout of their own.
type timeoutError struct{ error }

func (timeoutError) Timeout() bool { return true }

func (e timeoutError) Unwrap() []error { return []error{e.error, context.DeadlineExceeded} }

func roundTrip(request *http.Request) (*http.Response, error) {
	converted, err := convertRequest(request)
	if err != nil {
		return nil, err
	}
	response, err := runnerhttp.Send(addDelay(converted))
	var failure *plugin.Failure
	if errors.As(err, &failure) && failure.Kind == plugin.Timeout {
		return nil, timeoutError{err}
	}
	if err != nil {
		return nil, err
	}
	return convertResponse(response, request), nil
}

// lastRequestAt is the time on the plugin's clock up to which the plugin has really waited.
var lastRequestAt = time.Now()

// delayStep hides the microseconds by which each reading moves the clock.
const delayStep = 10 * time.Millisecond

// addDelay lets runner wait for as long as the plugin has slept. A sleep does not wait, so a retry would follow at once.
func addDelay(request runnerhttp.Request) runnerhttp.Request {
	delay := time.Since(lastRequestAt).Truncate(delayStep)
	lastRequestAt = time.Now()
	if delay == 0 {
		return request
	}
	header := runnerhttp.Header{Name: "runner-delay-ms", Value: strconv.FormatInt(delay.Milliseconds(), 10)}
	request.Headers = append(request.Headers, header)
	if request.Timeout > 0 {
		request.Timeout += delay
	}
	return request
}

func convertRequest(request *http.Request) (runnerhttp.Request, error) {
	// The client has turned a user and a password into a header.
	url := *request.URL
	url.User = nil
	converted := runnerhttp.Request{Method: request.Method, URL: url.String()}

	if request.Body != nil {
		defer request.Body.Close()
		body, err := io.ReadAll(request.Body)
		if err != nil {
			return converted, err
		}
		converted.Body = body
	}
	if err := request.Context().Err(); err != nil {
		return converted, err
	}
	if deadline, ok := request.Context().Deadline(); ok {
		converted.Timeout = max(time.Until(deadline).Round(time.Millisecond), time.Millisecond)
	}

	// A map's order is random, and a replay must send the same request.
	for _, name := range slices.Sorted(maps.Keys(request.Header)) {
		if slices.Contains(transportHeaders, http.CanonicalHeaderKey(name)) {
			continue
		}
		for _, value := range request.Header[name] {
			converted.Headers = append(converted.Headers, runnerhttp.Header{Name: name, Value: value})
		}
	}
	return converted, nil
}

// transportHeaders describe the connection, which is runner's.
var transportHeaders = []string{"Connection", "Content-Length", "Expect", "Host", "Trailer", "Transfer-Encoding"}

func convertResponse(response *runnerhttp.Response, request *http.Request) *http.Response {
	header := http.Header{}
	for _, line := range response.Headers {
		header.Add(line.Name, line.Value)
	}
	return &http.Response{
		Status:        fmt.Sprintf("%d %s", response.Status, http.StatusText(response.Status)),
		StatusCode:    response.Status,
		Proto:         "HTTP/1.1",
		ProtoMajor:    1,
		ProtoMinor:    1,
		Header:        header,
		Body:          io.NopCloser(bytes.NewReader(response.Body)),
		ContentLength: int64(len(response.Body)),
		Request:       request,
	}
}
