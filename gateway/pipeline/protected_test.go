package pipeline

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"meridian/gateway/backend"
	"meridian/gateway/policy"
	"meridian/gateway/policy/limit"
	"meridian/gateway/policy/subscription"
	"meridian/gateway/record"
)

// emptyResponses is a transport that responds without using the network.
type emptyResponses struct{}

func (emptyResponses) RoundTrip(*http.Request) (*http.Response, error) {
	return &http.Response{StatusCode: http.StatusOK, Header: http.Header{}, Body: http.NoBody}, nil
}

// BenchmarkProtected compares a plain request with one that passes a key check, a token check
// and a rate limit. The token is cached, so its algorithm does not matter.
func BenchmarkProtected(b *testing.B) {
	key, s := subscription.NewKey(), &subscription.Subscription{Name: "shop", State: subscription.Active}
	s.Scope.Value, s.Primary.Value = subscription.AllAPIs, subscription.HashOf(key)
	index := subscription.NewIndex([]*subscription.Subscription{s})
	p, err := New(Options{
		Limiter: limit.New(limit.Options{}), Subscriptions: func() *subscription.Index { return index },
		Backends: backend.Options{Transport: func(backend.TransportOptions) http.RoundTripper { return emptyResponses{} }},
	})
	if err != nil {
		b.Fatal(err)
	}
	defer p.Shutdown(context.Background())
	encode, secret := base64.RawURLEncoding.EncodeToString, make([]byte, 32)
	content := encode([]byte(`{"alg":"HS256"}`)) + "." + encode([]byte(`{"aud":"orders","exp":32503680000,"sub":"`+strings.Repeat("u", 400)+`"}`))
	mac := hmac.New(sha256.New, secret)
	mac.Write([]byte(content))
	check, problems := policy.NewSwitch(policy.Literal{
		Name: "validate-jwt", Attributes: map[string]string{"header-name": "Authorization", "require-scheme": "Bearer"},
		Children: []policy.Literal{
			{Name: "issuer-signing-keys", Children: []policy.Literal{{Name: "key", Text: encode(secret)}}},
			{Name: "audiences", Children: []policy.Literal{{Name: "audience", Text: "orders"}}},
		},
	})
	tree := (*policy.Tree)(nil).WithSwitches([]policy.Switch{check, policy.NewRateSwitch("protected", 1<<30, time.Minute, policy.BySubscription)})
	to := &url.URL{Scheme: "http", Host: "127.0.0.1:1"}
	apis := []API{
		{Name: "plain", Path: "/plain", URL: to},
		{Name: "protected", Path: "/protected", URL: to, Program: policy.Link(tree), SubscriptionRequired: true},
	}
	if err := p.Apply(Config{APIs: apis}); err != nil || len(problems) > 0 {
		b.Fatal(err, problems)
	}
	for _, api := range apis {
		b.Run(api.Name, func(b *testing.B) {
			r := httptest.NewRequestWithContext(record.With(b.Context(), &held{}), http.MethodGet, api.Path+"/7", http.NoBody)
			for name := range strings.FieldsSeq("User-Agent Accept Accept-Language Cookie Via Forwarded X-Forwarded-For X-Forwarded-Host X-Forwarded-Proto X-Request-Id") {
				r.Header.Set(name, "value")
			}
			r.Header.Set(subscription.DefaultHeader, key)
			r.Header.Set("Authorization", "Bearer "+content+"."+encode(mac.Sum(nil)))
			b.ReportAllocs()
			for b.Loop() {
				resp, err := p.RoundTrip(r)
				if err != nil || resp.StatusCode != http.StatusOK {
					b.Fatal(resp, err)
				}
				resp.Body.Close()
			}
		})
	}
}
