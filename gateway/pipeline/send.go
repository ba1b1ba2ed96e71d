package pipeline

import (
	"context"
	"net/http"
	"net/url"

	"meridian/gateway/backend"
	"meridian/gateway/policy"
)

// send implements policy.Services.Send.
func (g *generation) send(ctx context.Context, r *http.Request, o policy.SendOptions) (*http.Response, error) {
	target := g.set.AtUntrusted(&url.URL{Scheme: r.URL.Scheme, Host: r.URL.Host})
	return target.Do(r.WithContext(ctx), &backend.Call{Timeout: o.Timeout, ClientCertificate: o.Certificate})
}
