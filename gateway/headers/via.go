package headers

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"net/http"
	"slices"
	"strings"
)

// MaxPasses is how many times a request may pass through this gateway. It is more than
// one because an API may call another API on the same gateway.
const MaxPasses = 3

// MaxHops is the maximum number of gateways and proxies that a request may have passed
// through.
const MaxHops = 64

// Via writes and checks the Via header (RFC 9110 §7.6.3). The gateway's pseudonym is
// stable and does not reveal the node name.
type Via struct {
	name   string
	values []string // for HTTP/1.0, HTTP/1.1 and HTTP/2
}

// NewVia returns the Via of a node.
func NewVia(node, location string) Via {
	sum := sha256.Sum256([]byte(location + "/" + node))
	if node == "" {
		_, _ = rand.Read(sum[:]) // never fails
	}
	name := "meridian-" + hex.EncodeToString(sum[:6])
	return Via{name, []string{"1.0 " + name, "1.1 " + name, "2.0 " + name}}
}

// Add appends this gateway to the Via header of a message that arrived with the given HTTP version.
func (v *Via) Add(h http.Header, major, minor int) {
	i := min(minor, 1)
	if major == 2 {
		i = 2
	}
	values := v.values[i : i+1 : i+1] // shared, and without spare capacity so that append copies it
	if prior := h["Via"]; len(prior) > 0 {
		values = slices.Concat(prior, values)
	}
	h["Via"] = values
}

// IsLoop reports whether a request has passed through this gateway too often, or
// through too many proxies.
func (v *Via) IsLoop(h http.Header) bool {
	passes, hops := 0, 0
	for _, list := range h["Via"] {
		passes += strings.Count(list, v.name)
		hops += 1 + strings.Count(list, ",")
	}
	return passes >= MaxPasses || hops > MaxHops
}
