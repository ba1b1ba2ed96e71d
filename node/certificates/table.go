package certificates

import (
	"crypto/tls"
	"fmt"
	"strings"

	"meridian/internal/storage/secret"
)

// table finds certificates by the name that a client asks for. It does not change.
type table struct {
	exact    map[string]*tls.Certificate // by host
	wildcard map[string]*tls.Certificate // by what follows "*."
	first    *tls.Certificate            // for clients that send no name; nil: there is none
}

// newTable makes a table of the items of hosts, in the order of the plan.
func newTable(hosts []string, items map[secret.Name]*item) *table {
	t := &table{exact: map[string]*tls.Certificate{}, wildcard: map[string]*tls.Certificate{}}
	for _, host := range hosts {
		it := items[hostName(host)]
		if it == nil || it.cert == nil {
			continue
		}
		if t.first == nil {
			t.first = it.cert
		}
		if parent, is := strings.CutPrefix(host, "*."); is {
			t.wildcard[parent] = it.cert
		} else {
			t.exact[host] = it.cert
		}
	}
	return t
}

// find returns the certificate for a name in lower case; nil: there is none.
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

// Get implements tls.Config.GetCertificate with the certificates of the service. It
// is called in every handshake. An error means that there is none for the name.
func (c *Certificates) Get(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	if cert := c.table.Load().find(strings.TrimSuffix(strings.ToLower(hello.ServerName), ".")); cert != nil {
		return cert, nil
	}
	return nil, fmt.Errorf("no certificate for %.255q", hello.ServerName)
}
