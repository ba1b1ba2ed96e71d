// Package tlsclient holds the TLS client settings that probes and the gateway's backend connections
// share, so that they accept the same servers. Callers add ALPN, certificates and verification.
// It also has the header with which a gateway tells probes that its certificates are unchanged.
//
// Certificates with a negative serial number are accepted because of the godebug line in go.mod.
// Go has no setting for that per connection.
package tlsclient
