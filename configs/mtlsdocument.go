package configs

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
	// both.
	File string `json:"file,omitempty" rule:"length=1024"`
}
