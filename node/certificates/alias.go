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

// maxAliases is the most CNAME records that are followed.
const maxAliases = 8

// aliasError is the error of a host in a zone of others without the CNAME record that
// lets our name servers answer for it.
type aliasError struct {
	name, want dnswire.Name
	found      string // where it leads instead; or why it was not found
}

func (e *aliasError) Error() string {
	return fmt.Sprintf("set this record in its zone: %s CNAME %s (%s)", e.name, e.want, e.found)
}

// challengeName is the name at which an authority looks for the challenge record of a host.
func challengeName(host string) (dnswire.Name, error) {
	return dnswire.ParseName("_acme-challenge." + strings.TrimPrefix(host, "*.") + ".")
}

// aliasFor is the CNAME record that a host needs: empty for one in our own zones.
func (c *Certificates) aliasFor(host string) (name, want dnswire.Name) {
	name, err := challengeName(host)
	if err != nil || c.ours(name) {
		return "", ""
	}
	return name, aliasName(strings.TrimPrefix(host, "*."), c.zones()[0])
}

// aliasName is a name in a zone of ours for the challenge records of a host elsewhere.
func aliasName(host string, zone dnswire.Name) dnswire.Name {
	if name, err := zone.Child(host + "._acme-challenge"); err == nil {
		return name
	}
	sum := sha256.Sum256([]byte(host)) // the whole would be too long
	name, _ := zone.Child(hex.EncodeToString(sum[:16]) + "._acme-challenge")
	return name
}

// zones lists the zones that our name servers answer, the service's own first.
func (c *Certificates) zones() (out []dnswire.Name) {
	if l := c.current.Load(); l != nil {
		for i := range l.Service.Zones {
			out = append(out, l.Service.Zones[i].Origin)
		}
	}
	return out
}

func (c *Certificates) ours(name dnswire.Name) bool {
	return slices.ContainsFunc(c.zones(), name.IsSubdomainOf)
}

// place returns the name of ours at which an authority finds the challenge record of a
// host. For a host in a zone of others, CNAME records lead there.
func (c *Certificates) place(ctx context.Context, host string) (dnswire.Name, error) {
	first, err := challengeName(host)
	if err != nil {
		return "", err
	}
	at := first
	for range maxAliases {
		if c.ours(at) {
			return at, nil
		}
		next, err := c.sources.Alias(ctx, at)
		if err != nil {
			return "", fmt.Errorf("looking up %s: %w", at, err)
		}
		if next == "" {
			break
		}
		at = next
	}
	_, want := c.aliasFor(host)
	found := "there is none now"
	if at != first {
		found = "it leads to " + string(at) + " now"
	}
	return "", &aliasError{first, want, found}
}
