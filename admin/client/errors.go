package client

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"meridian/admin/api"
)

// ConnectError is returned if no server responded and no change was sent.
type ConnectError struct {
	Servers []string // in the order they were tried
	Errs    []error  // the error of each server
}

// Error implements error.
func (e *ConnectError) Error() string {
	var b strings.Builder
	if slices.ContainsFunc(e.Errs, func(err error) bool { return !isUnsent(err) || errors.Is(err, errNoResponse) }) {
		b.WriteString("no server responded")
	} else {
		b.WriteString("could not connect to any server")
	}
	for i, name := range e.Servers {
		fmt.Fprintf(&b, "%s %s (%v)", [...]string{":", ";"}[min(i, 1)], name, e.Errs[i])
	}
	return b.String()
}

// Unwrap returns the error of each server.
func (e *ConnectError) Unwrap() []error { return e.Errs }

// UnknownError is returned if a change was sent but there was no conclusive response,
// so it may or may not have been applied.
type UnknownError struct {
	Server string // the server to which the change was sent
	Err    error
}

// Error implements error.
func (e *UnknownError) Error() string {
	return fmt.Sprintf("the change was sent to %s, but its outcome is unknown; check whether it was applied before retrying: %v", e.Server, e.Err)
}

// Unwrap returns the underlying error.
func (e *UnknownError) Unwrap() error { return e.Err }

// maxFault is the size limit of an error response, in bytes.
const maxFault = 1 << 20

// readFault converts an unsuccessful response to an error. The response may come from
// something other than Meridian, such as a proxy.
func readFault(server string, resp *http.Response) error {
	unknown := func(problem string) error {
		return &api.Fault{
			Type: "about:blank", Title: http.StatusText(resp.StatusCode), Status: resp.StatusCode, Code: api.Unknown,
			Detail: fmt.Sprintf("server %s responded %s, %s", server, resp.Status, problem),
		}
	}
	if got := resp.Header.Get("Content-Type"); !strings.HasPrefix(got, "application/problem+json") {
		return unknown(fmt.Sprintf("with content type %q; it does not appear to be a Meridian admin API", got))
	}
	body, err := io.ReadAll(io.LimitReader(resp.Body, maxFault))
	if err != nil {
		return fmt.Errorf("reading the error response from %s: %w", server, err)
	}
	var f api.Fault
	if err := json.Unmarshal(body, &f); err != nil {
		return unknown("with an invalid problem document")
	}
	f.Status = resp.StatusCode
	return &f
}

// KindOf returns the code of the *api.Fault in err's tree, or "" if there is none.
func KindOf(err error) api.Kind {
	if f, ok := errors.AsType[*api.Fault](err); ok {
		return f.Code
	}
	return ""
}

// unsentError is an error that occurred before any part of the request was sent.
type unsentError struct{ error }

// Unwrap returns the underlying error.
func (e *unsentError) Unwrap() error { return e.error }

// errNoResponse means that a server did not respond within its share of the timeout.
var errNoResponse = errors.New("no response in time")

// isUnanswered reports whether err means that a request got no response.
func isUnanswered(err error) bool {
	return errors.As(err, new(*url.Error)) || errors.Is(err, errNoResponse)
}

// isDial reports whether err occurred while dialing.
func isDial(err error) bool {
	var op *net.OpError
	return errors.As(err, &op) && op.Op == "dial"
}

// isUnsent reports whether err occurred before any part of the request was sent.
func isUnsent(err error) bool {
	return errors.As(err, new(*unsentError)) && !errors.As(err, new(*UnknownError))
}

// isInconclusive reports whether err is an error response that leaves open whether the
// change was applied.
func isInconclusive(err error) bool {
	switch KindOf(err) {
	case api.Internal, api.Timeout, api.Unknown:
		return true
	}
	return false
}

// isTransportError reports whether err is an error other than an error response from
// the server.
func isTransportError(err error) bool {
	return err != nil && !errors.As(err, new(*api.Fault))
}
