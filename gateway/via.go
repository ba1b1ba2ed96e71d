package gateway

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"net/http"
	"strings"
)

// maxPasses is how often a request may pass this gateway. An API that calls
// another one of the same gateway is not a loop.
const maxPasses = 3

// maxHops limits the gateways and proxies that a request may have passed.
const maxHops = 64

// via writes and reads Via (RFC 9110 §7.6.3). Our pseudonym is constant and
// does not reveal the name of the node.
type via struct {
	name string
	ours map[string][]string // by protocol, for messages without a Via so far; shared, so its capacity leaves no room to append
}

func newVia(node, location string) via {
	sum := sha256.Sum256([]byte(location + "/" + node))
	if node == "" {
		_, _ = rand.Read(sum[:]) // never fails
	}
	v := via{name: "meridian-" + hex.EncodeToString(sum[:6]), ours: map[string][]string{}}
	for _, protocol := range []string{"1.0", "1.1", "2.0"} {
		v.ours[protocol] = []string{protocol + " " + v.name}
	}
	return v
}

// after returns the Via of a message with this gateway appended.
func (v *via) after(prior []string, protocol string) []string {
	ours := v.ours[protocol]
	if len(prior) == 0 {
		return ours
	}
	return append(append(make([]string, 0, len(prior)+1), prior...), ours[0])
}

// loops reports whether a request has passed this gateway or others too often.
func (v *via) loops(h http.Header) bool {
	passes, hops := 0, 0
	for _, list := range h["Via"] {
		passes += strings.Count(list, v.name)
		hops += 1 + strings.Count(list, ",")
	}
	return passes >= maxPasses || hops > maxHops
}

// loop refuses a request that is in a loop.
func (x *exchange) loop() bool { return x.g.via.loops(x.r.Header) && x.refuse(ReasonLoop) }
