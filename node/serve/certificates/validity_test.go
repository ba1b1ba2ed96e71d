package certificates

import (
	"crypto/x509"
	"strings"
	"testing"
	"time"

	"meridian/node/nodetest"
)

func TestValidity(t *testing.T) {
	s := nodetest.Live(t, nodetest.Header+`
hostnames: [{name: api.example.com, dns: cname}]
locations: [{name: West US 2, gateways: [{name: w, addresses: [192.0.2.10]}]}]
`).Service
	const h = time.Hour
	now, own := time.Now(), s.Name+".gtm.test"
	dated := func(from, until time.Duration) *x509.Certificate {
		return &x509.Certificate{NotBefore: now.Add(from), NotAfter: now.Add(until)}
	}
	for name, tt := range map[string]struct {
		own, api *x509.Certificate
		skew     time.Duration
		want     []string
	}{
		"valid":                     {dated(-h, h), dated(-h, h), 0, nil},
		"a name is not covered":     {nil, dated(-h, h), 0, nil},
		"the public name expired":   {dated(-h, h), dated(-2*h, -h), 0, []string{"api.example.com expired"}},
		"the own name is too early": {dated(h, 9*h), dated(-h, h), 0, []string{own + " is not valid before"}},
		"expired and not covered":   {nil, dated(-2*h, -h), 0, []string{"api.example.com expired", "api.example.com expired"}},
		"the clock is behind":       {dated(h, 9*h), dated(h, 9*h), 5 * h, nil},
		"the clock is ahead":        {dated(-9*h, -h), dated(-9*h, -h), -5 * h, nil},
	} {
		v := Validity{
			Presented: func(host string) *x509.Certificate {
				return map[string]*x509.Certificate{own: tt.own, "api.example.com": tt.api}[host]
			},
			TimeFor: func(now, _, _ time.Time) time.Time { return now.Add(tt.skew) },
			Version: func() string { return "" },
		}
		got := v.Missing(s, now)
		if len(got) != len(tt.want) {
			t.Errorf("%s: got %v, want %q", name, got, tt.want)
			continue
		}
		for i, want := range tt.want {
			if !strings.Contains(got[i].Why, want) {
				t.Errorf("%s: got %q, want %q", name, got[i].Why, want)
			}
		}
	}
}

func TestValidCertificatesAreNotLookedUpAgain(t *testing.T) {
	s := nodetest.Live(t, nodetest.Header+"hostnames: [{name: api.example.com, dns: cname}]\n"+
		"locations: [{name: West US 2, gateways: [{name: w, addresses: [192.0.2.10]}]}]\n").Service
	now := time.Now()
	leaf, version, lookups := &x509.Certificate{NotAfter: now.Add(time.Minute)}, "1", 0
	v := Validity{
		Presented: func(string) *x509.Certificate { lookups++; return leaf },
		TimeFor:   func(now, _, _ time.Time) time.Time { return now },
		Version:   func() string { return version },
	}
	v.Missing(s, now)
	lookups = 0
	if got := v.Missing(s, now.Add(time.Second)); got != nil || lookups > 0 {
		t.Errorf("unchanged: got %v after %d lookups, want neither", got, lookups)
	}
	if v.Missing(s, leaf.NotAfter) == nil {
		t.Error("expired: got no need")
	}
	leaf, version = &x509.Certificate{NotAfter: now}, "2"
	if v.Missing(s, now.Add(time.Second)) == nil {
		t.Error("replaced by an expired certificate: got no need")
	}
}
