package api

import (
	"slices"
	"strings"
	"time"
)

// Certificate is a certificate that gateways present to clients.
type Certificate struct {
	Host      string     `json:"host" doc:"The name it is for; of a file all names" example:"*.shop.example.com"`
	Source    string     `json:"source" doc:"acme: the service orders and renews it, and all gateways have it; else its file at this node" example:"acme"`
	State     string     `json:"state" enum:"valid,failing,expired,missing,revoked" doc:"failing: valid, but the last attempt to renew it failed; missing: there is none yet; revoked: still presented until its replacement is issued"`
	NotBefore *time.Time `json:"notBefore,omitempty"`
	NotAfter  *time.Time `json:"notAfter,omitempty" doc:"When it expires"`
	Renewal   *time.Time `json:"renewal,omitempty" doc:"When it is to be renewed"`
	Issuer    string     `json:"issuer,omitempty" example:"Let's Encrypt E7"`
	Serial    string     `json:"serial,omitempty" doc:"In hexadecimal digits"`
	Directory string     `json:"directory,omitempty" doc:"ACME directory of the authority that gave it"`
	Node      string     `json:"node,omitempty" doc:"Name of the node that orders it"`
	Alias     string     `json:"alias,omitempty" doc:"The record that the zone of the host needs, for a zone that is not ours" example:"_acme-challenge.www.example.com. CNAME www.example.com._acme-challenge.gtm.example.com."`
	Attempts  int        `json:"attempts,omitempty" doc:"That have failed since the last success"`
	Error     string     `json:"error,omitempty" doc:"Of the last attempt, or of reading the file"`
	Retry     *time.Time `json:"retry,omitempty" doc:"When the next attempt may be"`
}

// Certificates lists certificates: those of the service in the order of the plan, then
// those of files.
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
