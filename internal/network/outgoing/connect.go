package outgoing

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"time"
)

// connectTimeout limits Connect.
const connectTimeout = 3 * time.Second

// Connect checks that a transport can connect to the server of a URL, or to its proxy. It sends no request.
func Connect(ctx context.Context, t *http.Transport, url string) error {
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, url, nil)
	if err != nil {
		return err
	}
	proxy, err := t.Proxy(r)
	if err != nil {
		return err
	}
	to := cmp.Or(proxy, r.URL)
	conn, err := t.DialContext(ctx, "tcp", net.JoinHostPort(to.Hostname(), cmp.Or(to.Port(), to.Scheme)))
	if err != nil {
		return fmt.Errorf("connecting to %s: %w", to.Host, err)
	}
	defer func() { _ = conn.Close() }() // nothing was written that matters
	if to.Scheme != "https" {
		return nil
	}
	config := cmp.Or(t.TLSClientConfig, &tls.Config{}).Clone()
	config.ServerName = to.Hostname()
	if err := tls.Client(conn, config).HandshakeContext(ctx); err != nil {
		return fmt.Errorf("connecting to %s: %w", to.Host, err)
	}
	return nil
}
