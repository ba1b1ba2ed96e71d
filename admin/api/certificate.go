package api

import (
	"slices"
	"strings"
	"time"
)

// Certificate is a certificate that gateways present to clients.
type Certificate struct {
	Host      string     `json:"host" doc:"Host name of the certificate. For a certificate file, all its names" example:"*.shop.example.com"`
	Source    string     `json:"source" doc:"acme for a certificate that Meridian orders and renews for all gateways. Otherwise, the path of the certificate file on this node" example:"acme"`
	State     string     `json:"state" enum:"valid,failing,expired,missing,revoked" doc:"State of the certificate. failing means that it is valid but the last renewal failed. missing means that it has not been issued yet. A revoked certificate is presented until its replacement is issued"`
	NotBefore *time.Time `json:"notBefore,omitempty"`
	NotAfter  *time.Time `json:"notAfter,omitempty" doc:"Expiry time"`
	Renewal   *time.Time `json:"renewal,omitempty" doc:"Planned renewal time"`
	Issuer    string     `json:"issuer,omitempty" example:"Let's Encrypt E7"`
	Serial    string     `json:"serial,omitempty" doc:"Serial number in hexadecimal"`
	Directory string     `json:"directory,omitempty" doc:"ACME directory of the issuing certificate authority"`
	Node      string     `json:"node,omitempty" doc:"Name of the node that orders the certificate"`
	Alias     string     `json:"alias,omitempty" doc:"CNAME record to add if the host is in a zone that Meridian does not serve" example:"_acme-challenge.www.example.com. CNAME www.example.com._acme-challenge.gtm.example.com."`
	Attempts  int        `json:"attempts,omitempty" doc:"Number of failed attempts since the last success"`
	Error     string     `json:"error,omitempty" doc:"Error of the last order, or of reading the file"`
	Retry     *time.Time `json:"retry,omitempty" doc:"Earliest time of the next attempt"`
}

// Certificates lists the service's certificates in plan order, followed by certificates
// loaded from files.
type Certificates struct {
	Certificates List[Certificate] `json:"certificates" nullable:"false"`
}

// Revocation is a request to revoke a certificate.
type Revocation struct {
	ReasonCode string `json:"reasonCode,omitempty" enum:"unspecified,keyCompromise,affiliationChanged,superseded,cessationOfOperation" doc:"Revocation reason sent to the authority (RFC 5280). The default is unspecified"`
	Serial     string `json:"serial,omitempty" maxLength:"80" doc:"Revoke the certificate only if it has this hexadecimal serial number"`
	Reason     string `json:"reason,omitempty" maxLength:"1024" doc:"Free text for the audit log"`
}

// RevocationReasons lists the reason codes that the holder of a certificate may use.
func RevocationReasons() []string {
	return []string{"unspecified", "keyCompromise", "affiliationChanged", "superseded", "cessationOfOperation"}
}

// RevocationCode returns the number of a revocation reason (RFC 5280 §5.3.1).
func RevocationCode(reason string) (int, error) {
	i := slices.Index(RevocationReasons(), reason)
	if i < 0 {
		return 0, Errorf(Invalid, "reason code %.40q: must be one of %s", reason, strings.Join(RevocationReasons(), ", "))
	}
	return []int{0, 1, 3, 4, 5}[i], nil // 2 is reserved for authorities
}
