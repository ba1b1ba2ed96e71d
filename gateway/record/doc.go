// Package record defines what package gateway shares with the packages that serve its
// requests, apart from the request and response themselves. They fill in a Record for
// the access log, and can return a Refusal to control the error response. The package
// also lists the methods that are never forwarded, and recognizes the headers that both
// sides treat specially: connection-based credentials and those of WebSocket handshakes.
//
// The gateway adds a Record to each request's context by calling With. The serving code
// retrieves it with Of, and may write to it until its RoundTrip returns. The package
// imports nothing else from this module.
package record
