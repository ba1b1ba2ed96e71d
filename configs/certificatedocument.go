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

// ClientCertificateDocument defines a named client certificate. With its private key,
// it can be presented to backends. Policies also find it in
// context.Deployment.Certificates.
type ClientCertificateDocument struct {
	// Unique name of the certificate (case-insensitive). Backends refer to it in
	// tls.clientCertificate, and policies as certificate-id.
	Name string `json:"name" rule:"required,length=256"`
	// Name of the secret that holds the certificate chain and its private key, in PEM or
	// PKCS #12 (PFX) format. If file is set, the secret holds only the PEM private key.
	Secret string `json:"secret,omitempty" rule:"length=64"`
	// Name of the secret that holds the password of a PKCS #12 file. Default: no password.
	PasswordSecret string `json:"passwordSecret,omitempty" rule:"length=64"`
	// Path of a PEM file with the certificate chain, relative to this document. The file
	// becomes part of the plan, so it must not contain the private key. Set secret, file or
	// both. With both, a replacement file must be for the same key. Without a secret, policies
	// can only compare a client's certificate or its issuer with this one.
	File string `json:"file,omitempty" rule:"length=1024"`
}

// ClientAuthDocument configures how the gateways authenticate clients by their TLS
// certificates.
type ClientAuthDocument struct {
	// Path of a PEM file with the CAs that sign the certificates of clients, relative to
	// this document. Only these CAs are trusted, and not those of the system. Default: no
	// certificate is trusted.
	CAFile string `json:"caFile,omitempty" rule:"length=1024"`
	// Path of a file with certificate revocation lists (CRLs), relative to this document.
	// It holds any number of lists in PEM format, or one in DER format. Each must be signed
	// by a CA in caFile. Default: none.
	CRLFile string `json:"crlFile,omitempty" rule:"length=1024"`
	// Host names whose clients are asked for a certificate. The most specific name applies.
	// Default: clients are asked on the hosts of each API whose policies read the
	// certificate.
	Hosts []ClientAuthHostDocument `json:"hosts,omitempty" rule:"items=1000"`
}

// ClientAuthHostDocument sets whether the clients of a host name must present a
// certificate.
type ClientAuthHostDocument struct {
	// Host name such as api.example.com, a wildcard such as *.example.com, or * for all
	// hosts.
	Name string `json:"name" rule:"required,length=255"`
	// With require, a request gets status 403 unless its certificate is valid and signed by
	// a CA in caFile. With request, clients are asked for a certificate, and policies decide
	// what to accept. With none, clients are never asked.
	Mode string `json:"mode" rule:"required,enum=require|request|none"`
}
