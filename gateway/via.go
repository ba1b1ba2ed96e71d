package gateway

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"net/http"
	"strings"
)

// maxPasses is how many times a request may pass through this gateway. It is more than
// one because an API may call another API on the same gateway.
const maxPasses = 3

// maxHops is the maximum number of gateways and proxies that a request may have passed
// through.
const maxHops = 64

// via writes and checks the Via header (RFC 9110 §7.6.3). The gateway's pseudonym is
// stable and does not reveal the node name.
type via struct {
	name   string
	values map[string][]string // header value by protocol, for messages that have no Via yet; shared, and without spare capacity so that append copies it
}

func newVia(node, location string) via {
	sum := sha256.Sum256([]byte(location + "/" + node))
	if node == "" {
		_, _ = rand.Read(sum[:]) // never fails
	}
	v := via{name: "meridian-" + hex.EncodeToString(sum[:6]), values: map[string][]string{}}
	for _, protocol := range []string{"1.0", "1.1", "2.0"} {
		v.values[protocol] = []string{protocol + " " + v.name}
	}
	return v
}

// appendTo returns the Via header prior with this gateway appended.
func (v *via) appendTo(prior []string, protocol string) []string {
	ours := v.values[protocol]
	if len(prior) == 0 {
		return ours
	}
	return append(append(make([]string, 0, len(prior)+1), prior...), ours[0])
}

// isLoop reports whether a request has passed through this gateway too often, or
// through too many proxies.
func (v *via) isLoop(h http.Header) bool {
	passes, hops := 0, 0
	for _, list := range h["Via"] {
		passes += strings.Count(list, v.name)
		hops += 1 + strings.Count(list, ",")
	}
	return passes >= maxPasses || hops > maxHops
}

// checkLoop refuses a request that is caught in a forwarding loop.
func (x *exchange) checkLoop() bool { return x.g.via.isLoop(x.r.Header) && x.refuse(ReasonLoop) }
