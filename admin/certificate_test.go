package admin_test

import (
	"context"

	"meridian/admin/api"
)

func (c *fakeCluster) Certificates(context.Context) ([]api.Certificate, error) {
	return []api.Certificate{{
		Host: "*.shop.gtm.test", Source: "acme", State: "failing", NotBefore: new(at("2026-01-02T03:04:05Z")), NotAfter: new(at("2026-04-02T03:04:05Z")),
		Renewal: new(at("2026-03-02T03:04:05Z")), Issuer: "Example E1", Serial: "1f", Directory: "https://ca.test/dir", Node: "us-1",
		Attempts: 2, Error: "rate limited", Retry: new(at("2026-03-02T04:04:05Z")),
	}, {
		Host: "www.customer.test", Source: "acme", State: "missing", Alias: "_acme-challenge.www.customer.test. CNAME www.customer.test._acme-challenge.gtm.test.",
	}}, nil
}

func (c *fakeCluster) RenewCertificate(ctx context.Context, host string, t api.ChangeOptions) (api.Change, error) {
	return c.take(ctx, t, "renew %s", host)
}

func (c *fakeCluster) RevokeCertificate(ctx context.Context, host string, r api.Revocation, t api.ChangeOptions) (api.Change, error) {
	return c.take(ctx, t, "revoke %s %q %q", host, r.ReasonCode, r.Serial)
}

// certificateRequests are those about certificates.
func certificateRequests() []orderRequest {
	return []orderRequest{
		{"GET", "/v1/certificates", "", 200, false, ""},
		{"GET", "/v1/certificates/%2A.Shop.gtm.test", "", 200, false, ""},
		{"GET", "/v1/certificates/nowhere.test", "", 404, false, ""},
		{"POST", "/v1/certificates/www.customer.test./renew", `{"reason":"the CNAME record is set"}`, 200, false, "renew www.customer.test"},
		{"POST", "/v1/certificates/*.shop.gtm.test/renew", "", 200, false, "renew *.shop.gtm.test"},
		{"POST", "/v1/certificates/WWW.customer.test/revoke", `{"reasonCode":"keyCompromise","serial":"1f"}`, 200, false, `revoke www.customer.test "keyCompromise" "1f"`},
		{"POST", "/v1/certificates/*.shop.gtm.test/revoke", "", 200, false, `revoke *.shop.gtm.test "" ""`},
	}
}
