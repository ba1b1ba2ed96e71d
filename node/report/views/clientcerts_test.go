package views

import (
	"slices"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/gateway/mtls"
	"meridian/internal/testing/certtest"
	"meridian/node/base/problems"
)

func TestClientCertificateProblems(t *testing.T) {
	ca := certtest.NewCA(t, "CA")
	issued := ca.Issue("gateway")
	end := issued.Leaf().NotAfter
	cert, err := mtls.Parse(issued.Bundle(), "")
	if err != nil {
		t.Fatal(err)
	}
	trust, err := mtls.NewTrust(ca.PEM(), ca.Revoke(end))
	if err != nil {
		t.Fatal(err)
	}
	config := &mtls.Config{Certificates: []*mtls.Certificate{cert, {Name: "unavailable"}}, Trust: trust}
	for left, want := range map[time.Duration][]string{
		200 * 24 * time.Hour: nil,
		time.Hour:            {"client_certificate_expires", "crl_expires"},
		-time.Hour:           {"client_certificate_expired", "crl_expired"},
	} {
		var found []api.Problem
		clientCertificateProblems(config, end.Add(-left), problems.Collect(&found))
		var got []string
		for _, p := range found {
			got = append(got, p.Code)
		}
		if !slices.Equal(got, want) {
			t.Errorf("%v before the end: got %v, want %v", left, got, want)
		}
	}
}
