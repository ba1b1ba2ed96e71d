package configs

// CertificateDocument configures automatic TLS certificates (ACME). The service obtains
// and renews them, and distributes them to every node that has node.secretsKeyFile.
type CertificateDocument struct {
	// URL of the certificate authority's ACME directory (RFC 8555). It must use https.
	// Default: https://acme-v02.api.letsencrypt.org/directory.
	Directory string `json:"directory,omitempty" rule:"length=2048"`
	// Contact address for the ACME account, such as ops@example.com. Default: none.
	Email string `json:"email,omitempty" rule:"length=254"`
	// Whether you accept the certificate authority's terms of service. Most authorities
	// issue no certificates unless this is true. Default: false.
	TermsAgreed bool `json:"termsAgreed,omitempty"`
	// External account binding (EAB), for authorities that require an existing account.
	ExternalAccount *ExternalAccountDocument `json:"externalAccount,omitempty"`
	// Path of a PEM file with the root certificates of a private authority, relative to
	// this document. The file must be in the document's directory or a subdirectory.
	// Default: a public authority, verified with the system's roots.
	Roots string `json:"roots,omitempty" rule:"length=1024"`
	// Additional host names to obtain certificates for. Names that the gateways serve are
	// included automatically. A wildcard such as *.example.com covers all names one level
	// below it.
	Hosts []string `json:"hosts,omitempty" rule:"items=1000"`
	// Key algorithm of the certificates. Default: P256.
	KeyType string `json:"keyType,omitempty" rule:"enum=P256|P384|RSA2048|RSA4096"`
	// ACME certificate profile to request, such as shortlived. Default: the authority's
	// default profile.
	Profile string `json:"profile,omitempty" rule:"length=64"`
}

// ExternalAccountDocument binds the service's ACME account to an existing account at
// the certificate authority (RFC 8555 §7.3.4).
type ExternalAccountDocument struct {
	// Key identifier issued by the certificate authority.
	KeyID string `json:"keyId" rule:"required"`
	// Name of the secret that holds the MAC key issued by the certificate authority, in
	// base64url or base64, with or without padding.
	Secret string `json:"secret" rule:"required,length=64"`
}
