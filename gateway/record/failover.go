package record

import (
	"errors"
	"maps"
	"strings"
)

// ErrRelayed ends the local processing of a request that a Relayer has taken over.
var ErrRelayed = errors.New("the request was relayed to another gateway")

// Relayer passes a request for which this gateway has no usable backend to another gateway.
type Relayer interface {
	// Relay sends the client's original request. If it returns true, the caller must stop
	// with ErrRelayed. Otherwise nothing was sent, and the caller continues.
	Relay(Failover) bool
}

// Failover describes a request that is offered to a Relayer.
type Failover struct {
	CanServe CanServe
	Body     []byte   // the client's whole body, if it has been read already
	Counted  []string // IDs of the rate limits and quotas that have counted the call
	Optional bool     // this gateway can also reach a usable backend directly
}

// CanServe reports whether a gateway in a location has a backend for a request, given the
// lower-case names of the backends that it cannot use.
type CanServe func(location string, unusable map[string]bool) bool

// Without returns the test for a gateway that has a backend other than some.
func (c CanServe) Without(backends ...string) CanServe {
	return func(location string, unusable map[string]bool) bool {
		all := make(map[string]bool, len(unusable)+len(backends))
		maps.Copy(all, unusable)
		for _, name := range backends {
			all[strings.ToLower(name)] = true
		}
		return c(location, all)
	}
}
