package certificates

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"maps"
	"strings"

	"meridian/internal/storage/secret"
)

// table is an immutable index of certificates by server name (SNI).
type table struct {
	exact    map[string]*tls.Certificate // by host
	wildcard map[string]*tls.Certificate // by the name without "*."
	first    *tls.Certificate            // for clients that send no server name; may be nil
}

// newTable indexes the certificates of hosts, which must be in plan order.
func newTable(hosts []string, items map[secret.Name]*hostRecord) *table {
	t := &table{exact: map[string]*tls.Certificate{}, wildcard: map[string]*tls.Certificate{}}
	missing := map[string]bool{}
	for _, host := range hosts {
		it := items[hostName(host)]
		if it == nil || it.cert == nil {
			missing[host] = true
			continue
		}
		t.first = cmp.Or(t.first, it.cert)
		if parent, is := strings.CutPrefix(host, "*."); is {
			t.wildcard[parent] = it.cert
		} else {
			t.exact[host] = it.cert
		}
	}
	t.addReplaced(missing, items)
	return t
}

// addReplaced keeps serving a certificate that has left the plan until its replacement is
// issued: a host's own in place of a new wildcard, and a wildcard in place of a host's own.
func (t *table) addReplaced(missing map[string]bool, items map[secret.Name]*hostRecord) {
	usable := func(it *hostRecord) bool { return it != nil && it.cert != nil && it.Revoked.IsZero() }
	for _, it := range items {
		if usable(it) && missing[wildcardOf(it.Host)] {
			t.exact[it.Host] = it.cert
		}
	}
	for host := range missing {
		if it := items[hostName(wildcardOf(host))]; usable(it) {
			t.exact[host] = it.cert
		}
	}
}

func (t *table) equal(o *table) bool {
	return t.first == o.first && maps.Equal(t.exact, o.exact) && maps.Equal(t.wildcard, o.wildcard)
}

func wildcardOf(host string) string {
	_, parent, _ := strings.Cut(host, ".")
	return "*." + parent
}

// find returns the certificate for a lower-case name, or nil if there is none.
func (t *table) find(name string) *tls.Certificate {
	if name == "" {
		return t.first
	}
	if cert := t.exact[name]; cert != nil {
		return cert
	}
	_, parent, _ := strings.Cut(name, ".")
	return t.wildcard[parent]
}

// Get implements tls.Config.GetCertificate for the service's certificates. It returns
// an error if none matches the server name.
func (c *Certificates) Get(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	if cert := c.table.Load().find(strings.TrimSuffix(strings.ToLower(hello.ServerName), ".")); cert != nil {
		return cert, nil
	}
	return nil, fmt.Errorf("no certificate for %.255q", hello.ServerName)
}
