// Package transport takes net/http's default transport off the network, which a plugin does not have.
package transport

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
)

var errNoSockets = errors.New("a plugin has no sockets: give the client http.DefaultTransport instead of a transport of its own")

type roundTripper func(*http.Request) (*http.Response, error)

func (f roundTripper) RoundTrip(request *http.Request) (*http.Response, error) { return f(request) }

// Install hands every request of the default transport to roundTrip. The transport is changed and not replaced,
// because libraries keep it from their own init functions, and assert its type.
func Install(roundTrip func(*http.Request) (*http.Response, error)) {
	refuse := func(context.Context, string, string) (net.Conn, error) { return nil, errNoSockets }
	// Any other transport begins by resolving a name.
	net.DefaultResolver.PreferGo = true
	net.DefaultResolver.Dial = refuse

	standard, ok := http.DefaultTransport.(*http.Transport)
	if !ok {
		http.DefaultTransport = roundTripper(roundTrip)
		return
	}
	// A clone of the transport gets this, but not the protocols.
	standard.DialContext = refuse
	// HTTP/2 would register https for itself.
	standard.TLSNextProto = map[string]func(string, *tls.Conn) http.RoundTripper{}
	standard.RegisterProtocol("http", roundTripper(roundTrip))
	standard.RegisterProtocol("https", roundTripper(roundTrip))
}
