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

const (
	cdnLoop         = "Cdn-Loop"
	pseudonymPrefix = "meridian-"
)

// Via writes and checks the Via header (RFC 9110 §7.6.3). The gateway's pseudonym is
// stable and does not reveal the node name.
// Unlike Azure API Management, a gateway adds it to both requests and responses, unless it is transparent.
type Via struct {
	name   string
	values []string // for HTTP/1.0, HTTP/1.1, HTTP/2 and CDN-Loop
}

// NewVia returns the Via of a node.
// Unlike Azure, a gateway adds itself to the Via header of requests and responses, unless it is transparent.
func NewVia(node, location string) Via {
	sum := sha256.Sum256([]byte(location + "/" + node))
	if node == "" {
		_, _ = rand.Read(sum[:]) // never fails
	}
	name := pseudonymPrefix + hex.EncodeToString(sum[:6])
	return Via{name, []string{"1.0 " + name, "1.1 " + name, "2.0 " + name, name}}
}

// Add appends this gateway to the Via header of a message that arrived with the given HTTP version.
func (v *Via) Add(h http.Header, major, minor int) {
	i := min(minor, 1)
	if major == 2 {
		i = 2
	}
	v.appendValue(h, "Via", i)
}

// AddCDNLoop appends this gateway to the CDN-Loop header (RFC 8586). Unlike Via, that header does not
// change how servers respond.
func (v *Via) AddCDNLoop(h http.Header) { v.appendValue(h, cdnLoop, 3) }

func (v *Via) appendValue(h http.Header, name string, i int) {
	values := v.values[i : i+1 : i+1] // shared, and without spare capacity so that append copies it
	if prior := h[name]; len(prior) > 0 {
		values = slices.Concat(prior, values)
	}
	h[name] = values
}

// IsLoop reports whether a request has passed through this gateway too often, or
// through too many proxies.
func (v *Via) IsLoop(h http.Header) bool {
	passes, hops := 0, 0
	for _, list := range h["Via"] {
		passes += strings.Count(list, v.name)
		hops += 1 + strings.Count(list, ",")
	}
	for _, list := range h[cdnLoop] {
		passes += strings.Count(list, v.name)
		hops += strings.Count(list, pseudonymPrefix)
	}
	return passes >= MaxPasses || hops > MaxHops
}
