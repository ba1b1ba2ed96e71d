package api

import "time"

// Secret describes a secret, without its value.
type Secret struct {
	Name        string       `json:"name" example:"backend-key"`
	Kind        string       `json:"kind" doc:"Kind of secret" example:"value"`
	Version     int          `json:"version"`
	Fingerprint string       `json:"fingerprint" doc:"Keyed hash of the value. Equal values have equal fingerprints within one cluster"`
	Created     time.Time    `json:"createdAt"`
	By          string       `json:"by"`
	Used        List[string] `json:"usedBy" nullable:"false" doc:"Places in the plan that refer to the secret"`
	HasPrevious bool         `json:"hasPrevious,omitempty" doc:"Whether the secret can be rolled back"`
}

// Secrets lists secrets by name.
type Secrets struct {
	Secrets List[Secret] `json:"secrets" nullable:"false"`
}

// SecretValue sets a secret.
type SecretValue struct {
	Value  []byte `json:"value" minLength:"1" maxLength:"43692" doc:"Base64 of 1 to 32768 bytes"`
	Reason string `json:"reason,omitempty" maxLength:"1024"`
}

// Token describes a bearer token, without the token itself.
type Token struct {
	Name    string       `json:"name" example:"ci"`
	Role    string       `json:"role" enum:"viewer,operator,admin,record"`
	Names   List[string] `json:"names,omitempty" nullable:"false" doc:"For the record role, the names at which the token can set records. Absent if it can use any name"`
	Created time.Time    `json:"createdAt"`
	By      string       `json:"by"`
	Expires *time.Time   `json:"expiresAt,omitempty"`

	Profiles         List[string] `json:"profiles,omitempty" nullable:"false" doc:"Profiles that the token is limited to. Absent if it is unrestricted"`
	AllowedAddresses List[string] `json:"allowedAddresses,omitempty" nullable:"false" doc:"Destinations that a limited token may add to the plan"`
}

// Tokens lists tokens by name.
type Tokens struct {
	Tokens List[Token] `json:"tokens" nullable:"false"`
}

// TokenOrder is a request to create a token.
type TokenOrder struct {
	Name   string   `json:"name" minLength:"1" maxLength:"64" pattern:"^[A-Za-z0-9][A-Za-z0-9._-]*$"`
	Role   string   `json:"role" enum:"viewer,operator,admin,record"`
	Names  []string `json:"names,omitempty" maxItems:"64" nullable:"false" doc:"For the record role, the names at which the token can set records, including all names below them. An asterisk matches any labels, so * allows all names. The default is _acme-challenge.*"`
	For    string   `json:"for,omitempty" maxLength:"32" doc:"Lifetime of the token, such as P90D or 2160h. By default, it does not expire"`
	Reason string   `json:"reason,omitempty" maxLength:"1024"`

	Profiles         []string `json:"profiles,omitempty" minItems:"1" maxItems:"64" nullable:"false" doc:"Limits the token to these profiles, and to the APIs, backends and secrets that only they use"`
	AllowedAddresses []string `json:"allowedAddresses,omitempty" maxItems:"64" nullable:"false" doc:"Destinations that the token may add to the plan. Each is an IP address, a CIDR, NAME, *.SUFFIX, or NAMESPACE/NAME or NAMESPACE/* for Kubernetes, with an optional :PORT. Requires profiles"`
}

// NewToken is a newly created token.
type NewToken struct {
	Token  Token  `json:"token"`
	Clear  string `json:"clear" doc:"The token. It is returned only once and is not stored"`
	Change Change `json:"change"`
}

// Ordered returns the change that created the token.
func (n NewToken) Ordered() Change { return n.Change }
