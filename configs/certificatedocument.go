package configs

// CertificateDocument says which certificates the service orders, and where. They
// are renewed in time, and every node with node.secretsKeyFile has them.
type CertificateDocument struct {
	// URL of the authority's ACME directory (RFC 8555): https. Default: https://acme-v02.api.letsencrypt.org/directory.
	Directory string `json:"directory,omitempty" rule:"length=2048"`
	// Where the authority writes to about certificates, as ops@example.com. Default: nowhere.
	Email string `json:"email,omitempty" rule:"length=254"`
	// Whether you agree to the authority's terms of service; most give no certificate without it.
	TermsAgreed bool `json:"termsAgreed,omitempty"`
	// Account that you have at the authority already, where it asks for one.
	ExternalAccount *ExternalAccountDocument `json:"externalAccount,omitempty"`
	// File with the root certificates of a private authority in PEM form, relative to this document and inside its folder. Default: those of the system; the authority is a public one.
	Roots string `json:"roots,omitempty" rule:"length=1024"`
	// Names besides those that the gateways answer for, also as *.example.com, which stands for all names one label below.
	Hosts []string `json:"hosts,omitempty" rule:"items=1000"`
	// Kind of the certificates' keys. Default: P256.
	KeyType string `json:"keyType,omitempty" rule:"enum=P256|P384|RSA2048|RSA4096"`
	// Kind of certificate that the authority offers by this name, as shortlived. Default: what the authority gives.
	Profile string `json:"profile,omitempty" rule:"length=64"`
}

// ExternalAccountDocument binds the service's account to one that you have at the
// authority (RFC 8555 §7.3.4).
type ExternalAccountDocument struct {
	// Key identifier that the authority gave you.
	KeyID string `json:"keyId" rule:"required"`
	// Secret with the MAC key that the authority gave you, in base64url or base64, with or without padding.
	Secret string `json:"secret" rule:"required,length=64"`
}
