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

// LoopGuard detects requests that go round in circles. It marks them in CDN-Loop (RFC 8586), which unlike Via
// does not change how servers respond. The gateway's pseudonym is stable and does not reveal the node name.
type LoopGuard struct {
	mark []string // only the pseudonym; shared, and without spare capacity so that append copies it
}

// NewLoopGuard returns the LoopGuard of a node.
func NewLoopGuard(node, location string) LoopGuard {
	sum := sha256.Sum256([]byte(location + "/" + node))
	if node == "" {
		_, _ = rand.Read(sum[:]) // never fails
	}
	return LoopGuard{[]string{pseudonymPrefix + hex.EncodeToString(sum[:6])}}
}

// Mark appends this gateway to the CDN-Loop header of a request.
func (g *LoopGuard) Mark(h http.Header) {
	values := g.mark
	if prior := h[cdnLoop]; len(prior) > 0 {
		values = slices.Concat(prior, values)
	}
	h[cdnLoop] = values
}

// IsLoop reports whether a request has passed through this gateway too often, or
// through too many proxies.
func (g *LoopGuard) IsLoop(h http.Header) bool {
	passes, hops := 0, 0
	for _, list := range h["Via"] {
		hops += 1 + strings.Count(list, ",")
	}
	for _, list := range h[cdnLoop] {
		passes += strings.Count(list, g.mark[0])
		hops += strings.Count(list, pseudonymPrefix)
	}
	return passes >= MaxPasses || hops > MaxHops
}
