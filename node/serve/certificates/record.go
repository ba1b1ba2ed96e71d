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

// hostRecord is the replicated state of one host's certificate. It is immutable; each
// change writes a new version.
type hostRecord struct {
	Host string `json:"host"`

	Chain   string        `json:"chain,omitempty"` // PEM; empty until the first certificate is issued
	Key     string        `json:"key,omitempty"`   // PEM
	Terms   orderSettings `json:"terms,omitzero"`  // settings that the certificate was ordered with
	RenewAt time.Time     `json:"renewAt,omitzero"`
	Revoked time.Time     `json:"revoked,omitzero"` // when an operator revoked the certificate in use

	Order *order `json:"order,omitempty"` // nil if no order is pending

	// These describe the attempts since the last success.
	Failed   int       `json:"failed,omitempty"`
	Error    string    `json:"error,omitempty"`
	Retry    time.Time `json:"retry,omitzero"`     // earliest next attempt, unless the settings change
	Settings string    `json:"settings,omitempty"` // settingsOf at the last attempt

	Free       int         `json:"free,omitempty"`       // how many of the failures used up none of the authority's rate limits
	Delegation *delegation `json:"delegation,omitempty"` // nil unless the last attempt failed its validation
	Restarts   int         `json:"restarts,omitempty"`   // how often a changed delegation has ended the backoff

	stale bool             // encrypted with an older key
	cert  *tls.Certificate // nil without a chain
}

// orderSettings are the settings that a certificate is ordered with. If they change in
// the plan, a new certificate is ordered.
type orderSettings struct {
	Directory string `json:"directory"`
	KeyType   string `json:"keyType"`
	Profile   string `json:"profile,omitempty"`
}

func orderSettingsOf(c *configs.Certificates) orderSettings {
	return orderSettings{c.Directory, c.KeyType, c.Profile}
}

// order is an ACME order that the authority has accepted. Any node can complete it.
type order struct {
	URL   string         `json:"url"`
	Key   string         `json:"key"` // private key for the certificate, PEM
	Terms orderSettings  `json:"terms"`
	Node  cluster.NodeID `json:"node,omitempty"` // the node working on the order; empty after a failure
}

// hostName returns the name of a host's record.
func hostName(host string) secret.Name { return recordName("host", host) }

// isHost reports whether a record belongs to a host rather than an account.
func isHost(name secret.Name) bool { return strings.HasPrefix(string(name), "host-") }

// recordName returns a record name that contains a hash of the subject, because host
// names can be longer than secret names.
func recordName(kind, of string) secret.Name {
	sum := sha256.Sum256([]byte(of))
	return secret.Name(kind + "-" + hex.EncodeToString(sum[:16]))
}

// decryptRecord decrypts and parses a host's record.
func decryptRecord(ring *secret.Ring, s secret.Secret) (*hostRecord, error) {
	clear, err := ring.Open(s)
	if err != nil {
		return nil, err
	}
	it := &hostRecord{stale: s.Box.Key() != ring.Current().ID()}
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
