// Package certtest issues certificates and revocation lists for tests of mutual TLS.
package certtest
