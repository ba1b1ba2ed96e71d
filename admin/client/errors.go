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

// ConnectError is returned if no server responded, and no order was sent.
type ConnectError struct {
	Servers []string // in the order they were tried
	Errs    []error  // one for each
}

// Error implements error.
func (e *ConnectError) Error() string {
	var b strings.Builder
	if slices.ContainsFunc(e.Errs, func(err error) bool { return !isConnect(err) || errors.Is(err, errNoResponse) }) {
		b.WriteString("no server responded")
	} else {
		b.WriteString("no server could be connected to")
	}
	for i, name := range e.Servers {
		fmt.Fprintf(&b, "%s %s (%v)", [...]string{":", ";"}[min(i, 1)], name, e.Errs[i])
	}
	return b.String()
}

// Unwrap returns what failed at each server.
func (e *ConnectError) Unwrap() []error { return e.Errs }

// UnknownError is returned if an order was sent and there was no conclusive
// answer: it may have been carried out, or not.
type UnknownError struct {
	Server string // where it was sent
	Err    error
}

// Error implements error.
func (e *UnknownError) Error() string {
	return fmt.Sprintf("the order was sent to %s and may have been carried out or not; look before you repeat it: %v", e.Server, e.Err)
}

// Unwrap returns what failed.
func (e *UnknownError) Unwrap() error { return e.Err }

// maxFault is the most bytes of an error answer that are read.
const maxFault = 1 << 20

// readFault makes the error of an answer with a status of 400 or more, and of
// any other that is not from Meridian.
func readFault(server string, resp *http.Response) error {
	unknown := func(problem string) error {
		return &api.Fault{
			Type: "about:blank", Title: http.StatusText(resp.StatusCode), Status: resp.StatusCode, Code: api.Unknown,
			Detail: fmt.Sprintf("server %s answered %s, %s", server, resp.Status, problem),
		}
	}
	if got := resp.Header.Get("Content-Type"); !strings.HasPrefix(got, "application/problem+json") {
		return unknown(fmt.Sprintf("with content type %q: it does not seem to be a Meridian admin API", got))
	}
	body, err := io.ReadAll(io.LimitReader(resp.Body, maxFault))
	if err != nil {
		return fmt.Errorf("reading the error answer of %s: %w", server, err)
	}
	var f api.Fault
	if err := json.Unmarshal(body, &f); err != nil {
		return unknown("with a broken problem document")
	}
	f.Status = resp.StatusCode
	return &f
}

// KindOf returns the kind of an error answer anywhere in err's tree; "" when
// there is none.
func KindOf(err error) api.Kind {
	if f, ok := errors.AsType[*api.Fault](err); ok {
		return f.Code
	}
	return ""
}

// unsentError is an error before anything of a call was sent.
type unsentError struct{ error }

// Unwrap returns what failed.
func (e *unsentError) Unwrap() error { return e.error }

// errNoResponse is the error of a server that has used up its part of the time.
var errNoResponse = errors.New("no response in time")

// isUnanswered reports whether a request was tried and got no response.
func isUnanswered(err error) bool {
	var transport *url.Error
	return errors.As(err, &transport) || errors.Is(err, errNoResponse)
}

// isDial reports whether err is an error of dialling.
func isDial(err error) bool {
	var op *net.OpError
	return errors.As(err, &op) && op.Op == "dial"
}

// isConnect reports whether err occurred before anything of a call was sent.
func isConnect(err error) bool {
	var unsent *unsentError
	var unknown *UnknownError
	return errors.As(err, &unsent) && !errors.As(err, &unknown)
}

// isUndecided reports whether err is an answer that leaves open whether the
// order was carried out.
func isUndecided(err error) bool {
	switch KindOf(err) {
	case api.Internal, api.Timeout, api.Unknown:
		return true
	}
	return false
}

// isBroken reports whether err is anything but an answer.
func isBroken(err error) bool {
	var f *api.Fault
	return err != nil && !errors.As(err, &f)
}
