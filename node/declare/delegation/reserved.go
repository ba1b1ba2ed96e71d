package delegation

import (
	"slices"

	"meridian/internal/network/dnswire"
)

// reserved reports whether a zone is under a name that is never delegated:
// those for tests, examples and private networks (RFC 6761, RFC 6762, RFC 7686,
// RFC 8375, RFC 9476) and "internal".
func reserved(zone dnswire.Name) bool {
	return slices.ContainsFunc([]dnswire.Name{
		"test.", "example.", "invalid.", "localhost.", "local.", "onion.", "alt.", "internal.", "home.arpa.",
	}, zone.IsSubdomainOf)
}

// NeverPublic reports whether a zone cannot have a public delegation, because its name is
// reserved or is meant for documentation (RFC 2606 §3).
func NeverPublic(zone dnswire.Name) bool {
	return reserved(zone) || slices.ContainsFunc([]dnswire.Name{"example.com.", "example.net.", "example.org."}, zone.IsSubdomainOf)
}
