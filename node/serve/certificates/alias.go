package certificates

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"meridian/internal/network/dnswire"
)

// maxAliases limits the length of a CNAME chain.
const maxAliases = 8

// aliasError reports that a host in an external zone does not have the CNAME record
// that delegates its challenges to our name servers.
type aliasError struct {
	name, want dnswire.Name
	found      string // describes what was found instead
}

func (e *aliasError) Error() string {
	return fmt.Sprintf("add this record to the host's DNS zone: %s CNAME %s (%s)", e.name, e.want, e.found)
}

// challengeName returns the name at which a certificate authority looks up the
// challenge for a host.
func challengeName(host string) (dnswire.Name, error) {
	return dnswire.ParseName("_acme-challenge." + strings.TrimPrefix(host, "*.") + ".")
}

// aliasFor returns the CNAME record that a host needs. Both results are empty for a
// host in one of our zones.
func (c *Certificates) aliasFor(host string) (name, want dnswire.Name) {
	name, err := challengeName(host)
	if err != nil || c.ours(name) {
		return "", ""
	}
	return name, aliasName(strings.TrimPrefix(host, "*."), c.zones()[0])
}

// aliasName returns the name in zone that holds the challenges for an external host.
func aliasName(host string, zone dnswire.Name) dnswire.Name {
	if name, err := zone.Child(host + "._acme-challenge"); err == nil {
		return name
	}
	sum := sha256.Sum256([]byte(host)) // the full name would be too long
	name, _ := zone.Child(hex.EncodeToString(sum[:16]) + "._acme-challenge")
	return name
}

// zones lists the zones that our name servers are authoritative for, starting with the
// service's main zone.
func (c *Certificates) zones() (out []dnswire.Name) {
	if l := c.opts.Live(); l != nil {
		for i := range l.Service.Zones {
			out = append(out, l.Service.Zones[i].Origin)
		}
	}
	return out
}

func (c *Certificates) ours(name dnswire.Name) bool {
	return slices.ContainsFunc(c.zones(), name.IsSubdomainOf)
}

// resolveChallengeName returns the name in our zones at which the certificate authority
// will find the challenge for a host. For a host in an external zone, it follows the
// CNAME records.
func (c *Certificates) resolveChallengeName(ctx context.Context, host string) (dnswire.Name, error) {
	first, err := challengeName(host)
	if err != nil {
		return "", err
	}
	at := first
	for range maxAliases {
		if c.ours(at) {
			return at, nil
		}
		next, err := c.lookupCNAME(ctx, at)
		if err != nil {
			return "", fmt.Errorf("looking up %s: %w", at, err)
		}
		if next == "" {
			break
		}
		at = next
	}
	_, want := c.aliasFor(host)
	found := "no CNAME record was found"
	if at != first {
		found = "it points to " + string(at) + " instead"
	}
	return "", &aliasError{first, want, found}
}
