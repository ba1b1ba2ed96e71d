package tlsclient

import (
	"crypto/tls"
	"encoding/hex"
	"net/http"
	"strings"
)

// headerCertificates holds the version of a gateway's certificates, followed by a value that only the two ends
// of the TLS connection know (RFC 5705). A proxy that terminates TLS has certificates of its own, so the header
// must not be valid when such a proxy passes it on.
const headerCertificates = "Meridian-Certificates"

// SetCertificateVersion adds the version of a server's certificates to a response on a connection.
func SetCertificateVersion(h http.Header, conn *tls.ConnectionState, version string) {
	if id := connectionID(conn); id != "" {
		h.Set(headerCertificates, version+" "+id)
	}
}

// CertificateVersion returns the version that the other end of a connection has set, or "".
func CertificateVersion(h http.Header, conn *tls.ConnectionState) string {
	version, id, _ := strings.Cut(h.Get(headerCertificates), " ")
	if id == "" || id != connectionID(conn) {
		return ""
	}
	return version
}

func connectionID(conn *tls.ConnectionState) string {
	id, _ := conn.ExportKeyingMaterial("EXPORTER-Meridian-Certificates", nil, 16) // it is empty after an error
	return hex.EncodeToString(id)
}
