package backend

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"syscall"
	"time"

	"meridian/gateway/breaker"
)

// OpenError is returned if no attempt was made: every breaker is open or every
// backend disabled.
type OpenError struct {
	Target  string
	Status  int           // for the answer: FailureStatus, or 503
	Retry   time.Duration // the smallest wait of all; 0: unknown
	Skipped []Skip
}

// Skip is a backend that was passed over.
type Skip struct {
	Member string
	Why    string        // open, halfOpen, forcedOpen, disabled
	Wait   time.Duration // breaker.Never: without an end
}

func (e *OpenError) Error() string {
	var b strings.Builder
	fmt.Fprintf(&b, "backend %q is not available:", e.Target)
	for _, s := range e.Skipped {
		fmt.Fprintf(&b, " %s is %s;", s.Member, s.Why)
	}
	return strings.TrimRight(b.String(), ";:")
}

// AttemptError is returned if a backend was tried and gave no answer.
type AttemptError struct {
	Backend string
	Reason  breaker.Reason // Timeout, BackendConnectionFailure, or ServerErrors: the connection was interrupted
	Err     error
}

func (e *AttemptError) Error() string { return fmt.Sprintf("asking backend %q: %v", e.Backend, e.Err) }
func (e *AttemptError) Unwrap() error { return e.Err }

// LocalError is returned if this machine could not send the request: no ports,
// descriptors or memory. No breaker counts it.
type LocalError struct {
	Backend string
	Err     error
}

func (e *LocalError) Error() string {
	return fmt.Sprintf("asking backend %q: this machine: %v", e.Backend, e.Err)
}

func (e *LocalError) Unwrap() error { return e.Err }

// BodyError is returned if the request's own body could not be read, or cannot
// be sent unchanged. No breaker counts it.
type BodyError struct{ Err error }

func (e *BodyError) Error() string { return fmt.Sprintf("reading the request's body: %v", e.Err) }
func (e *BodyError) Unwrap() error { return e.Err }

// ConnectError is returned if an address could not be connected to, by TCP, a
// proxy or TLS: no byte of a request was sent.
type ConnectError struct {
	Addr netip.AddrPort
	Err  error
}

func (e *ConnectError) Error() string {
	if !e.Addr.IsValid() {
		return "connecting: " + e.Err.Error()
	}
	return fmt.Sprintf("connecting to %v: %v", e.Addr, e.Err)
}

func (e *ConnectError) Unwrap() error { return e.Err }

// RefusedError is returned if Options.Allowed allows none of a backend's
// addresses.
type RefusedError struct{ Why string }

func (e *RefusedError) Error() string { return e.Why }

// asLocal reports whether an error is the fault of this machine: it has no
// ports, descriptors or memory left.
func asLocal(err error) bool {
	if _, own := errors.AsType[*LocalError](err); own {
		return true
	}
	number, ok := errors.AsType[syscall.Errno](err)
	return ok && slices.Contains([]syscall.Errno{
		syscall.EADDRNOTAVAIL, syscall.EADDRINUSE, syscall.EMFILE, syscall.ENFILE, syscall.ENOBUFS, syscall.ENOMEM,
	}, number)
}
