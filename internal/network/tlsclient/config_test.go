package tlsclient

import (
	"crypto/tls"
	"net/http/httptest"
	"testing"
)

func TestTripleDESNeedsAllowLegacy(t *testing.T) {
	server := httptest.NewUnstartedServer(nil)
	server.TLS = &tls.Config{MaxVersion: tls.VersionTLS12, CipherSuites: []uint16{tls.TLS_ECDHE_RSA_WITH_3DES_EDE_CBC_SHA}}
	server.StartTLS()
	defer server.Close()
	for _, allow := range []bool{false, true} {
		dialer := tls.Dialer{Config: Config("example.com", allow)}
		dialer.Config.InsecureSkipVerify = true
		conn, err := dialer.DialContext(t.Context(), "tcp", server.Listener.Addr().String())
		if err == nil {
			conn.Close()
		}
		if (err == nil) != allow {
			t.Errorf("allowLegacy %t: got error %v", allow, err)
		}
	}
}
