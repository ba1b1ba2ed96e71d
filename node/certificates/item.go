package certificates

import (
	"crypto/sha256"
	"crypto/tls"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"meridian/cluster"
	"meridian/configs"
	"meridian/internal/storage/secret"
)

// item is what the nodes know of the certificate for a host. It is replicated, and
// never changes: a later version replaces it.
type item struct {
	Host string `json:"host"`

	Chain   string    `json:"chain,omitempty"` // of the certificate in use, PEM; empty: there is none yet
	Key     string    `json:"key,omitempty"`   // PEM
	Terms   terms     `json:"terms,omitzero"`  // it was ordered with
	RenewAt time.Time `json:"renewAt,omitzero"`
	Revoked time.Time `json:"revoked,omitzero"` // when an operator revoked the certificate in use

	Order *order `json:"order,omitempty"` // that was begun; nil: none is

	// Of the attempts since the last success.
	Failed   int       `json:"failed,omitempty"`
	Error    string    `json:"error,omitempty"`
	Retry    time.Time `json:"retry,omitzero"`     // no attempt before, unless the settings change
	Settings string    `json:"settings,omitempty"` // settingsOf the last one

	stale bool             // it is sealed with an older key
	cert  *tls.Certificate // nil without a chain
}

// terms are what a certificate is ordered with besides the name. If the plan has
// others, it is ordered again.
type terms struct {
	Directory string `json:"directory"`
	KeyType   string `json:"keyType"`
	Profile   string `json:"profile,omitempty"`
}

func termsOf(c *configs.Certificates) terms { return terms{c.Directory, c.KeyType, c.Profile} }

// order is one that an authority has accepted. Any node that reads it can finish it.
type order struct {
	URL   string         `json:"url"`
	Key   string         `json:"key"` // that the certificate is for, PEM
	Terms terms          `json:"terms"`
	Node  cluster.NodeID `json:"node,omitempty"` // that works on it; empty: after a failure
}

// hostName is the name of the record for a host.
func hostName(host string) secret.Name { return named("host", host) }

// isHost reports whether a record is one for a host.
func isHost(name secret.Name) bool { return strings.HasPrefix(string(name), "host-") }

// named returns the name of a record: those of secrets are shorter than hosts.
func named(kind, of string) secret.Name {
	sum := sha256.Sum256([]byte(of))
	return secret.Name(kind + "-" + hex.EncodeToString(sum[:16]))
}

// openItem decrypts and reads a record.
func openItem(ring *secret.Ring, s secret.Secret) (*item, error) {
	clear, err := ring.Open(s)
	if err != nil {
		return nil, err
	}
	it := &item{stale: s.Box.Key() != ring.Current().ID()}
	if err := json.Unmarshal(clear, it); err != nil {
		return nil, fmt.Errorf("reading the certificate %s: %w", s.Name, err)
	}
	if it.Chain != "" {
		cert, err := tls.X509KeyPair([]byte(it.Chain), []byte(it.Key))
		if err != nil {
			return nil, fmt.Errorf("reading the certificate for %s: %w", it.Host, err)
		}
		it.cert = &cert
	}
	return it, nil
}
