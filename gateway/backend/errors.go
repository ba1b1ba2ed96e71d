package backend

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"syscall"
	"time"

	"meridian/gateway/backend/breaker"
)

// OpenError is returned when no attempt was made because every backend is disabled, is denied or
// has an open circuit breaker.
type OpenError struct {
	Target  string
	Status  int           // response status: the configured FailureStatus, or 503
	Retry   time.Duration // shortest time until a backend may be available; 0 if unknown
	Skipped []Skip
}

// Skip describes a backend that was skipped.
type Skip struct {
	Member string
	Why    string        // one of open, halfOpen, forcedOpen, disabled, WhyOutside, WhyStandby, WhyRemote and WhyLost
	Wait   time.Duration // time until it may be available; breaker.Never if indefinitely
}

func (e *OpenError) Error() string {
	var b strings.Builder
	fmt.Fprintf(&b, "backend %q is not available:", e.Target)
	for _, s := range e.Skipped {
		fmt.Fprintf(&b, " %s is %s;", s.Member, s.Why)
	}
	return strings.TrimRight(b.String(), ";:")
}

// AttemptError is returned when a backend was tried but did not respond.
type AttemptError struct {
	Backend string
	Reason  breaker.Reason // Timeout, BackendConnectionFailure, or ServerErrors if the connection was interrupted
	Err     error
}

func (e *AttemptError) Error() string { return fmt.Sprintf("calling backend %q: %v", e.Backend, e.Err) }
func (e *AttemptError) Unwrap() error { return e.Err }

// LocalError is returned when this machine could not send the request because it ran
// out of ports, file descriptors or memory. Circuit breakers ignore it.
type LocalError struct {
	Backend string
	Err     error
}

func (e *LocalError) Error() string {
	return fmt.Sprintf("calling backend %q: the gateway is out of local resources: %v", e.Backend, e.Err)
}

func (e *LocalError) Unwrap() error { return e.Err }

// BodyError is returned when the request body could not be read, or the request cannot
// be forwarded unchanged. Circuit breakers ignore it.
type BodyError struct{ Err error }

func (e *BodyError) Error() string { return fmt.Sprintf("reading the request body: %v", e.Err) }
func (e *BodyError) Unwrap() error { return e.Err }

// ConnectError is returned when the TCP connection, the proxy tunnel or the TLS
// handshake failed. No part of the request was sent.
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

// RefusedError is returned when Options.Allowed rejects all addresses of a backend.
type RefusedError struct{ Why string }

func (e *RefusedError) Error() string { return e.Why }

// isLocalError reports whether err means that this machine has run out of ports, file
// descriptors or memory.
func isLocalError(err error) bool {
	if _, own := errors.AsType[*LocalError](err); own {
		return true
	}
	number, ok := errors.AsType[syscall.Errno](err)
	return ok && slices.Contains([]syscall.Errno{
		syscall.EADDRNOTAVAIL, syscall.EADDRINUSE, syscall.EMFILE, syscall.ENFILE, syscall.ENOBUFS, syscall.ENOMEM,
	}, number)
}
