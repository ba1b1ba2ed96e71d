// Package mtls holds the certificates and rules for mutual TLS in both directions.
//
// A Certificate is a client certificate that the service document names. Gateways
// present it to backends, and policies compare the certificates of clients with it. A
// Trust verifies the certificates of clients against the service's CAs and revocation
// lists. Hosts says for which host names clients are asked for a certificate. A Config
// combines the three for one plan, and is not modified after it has been compiled.
// Unlike in Azure, the gateway asks for a client's certificate during the TLS handshake, and not when a
// policy reads it.
//
// The package opens no connections. In particular, it never fetches a revocation list
// or an issuer from a URL in a certificate, because the client chooses those URLs.
package mtls
