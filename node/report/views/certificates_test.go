package views

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"meridian/admin/api"
	"meridian/gateway/servercert"
	"meridian/node/base/problems"
)

func TestCertificateProblems(t *testing.T) {
	now := time.Date(2026, 3, 2, 3, 0, 0, 0, time.UTC)
	day := 24 * time.Hour
	state := func(age, left time.Duration, why string) servercert.State {
		return servercert.State{File: "/tls/a.pem", NotBefore: now.Add(-age), NotAfter: now.Add(left), Error: why}
	}
	for _, tt := range []struct {
		name string
		of   servercert.State
		want []string
	}{
		{"good", state(60*day, 30*day, ""), nil},
		{"to be replaced", state(77*day, 13*day, ""), []string{"warning certificate_expires certificate//tls/a.pem the certificate expires at 2026-03-15T03:00:00Z; replace its files, which are reloaded automatically"}},
		{"of a short life", state(2*day, 4*day, ""), nil},
		{"at its end", state(5*day, day, ""), []string{"warning certificate_expires certificate//tls/a.pem the certificate expires at 2026-03-03T03:00:00Z; replace its files, which are reloaded automatically"}},
		{"over", state(90*day, -time.Second, ""), []string{"critical certificate_expired certificate//tls/a.pem the certificate expired at 2026-03-02T02:59:59Z, so clients reject it"}},
		{"too early", state(-day, 90*day, ""), []string{"critical certificate_not_yet_valid certificate//tls/a.pem the certificate is not valid before 2026-03-03T03:00:00Z, so clients reject it"}},
		{"unreadable", state(60*day, 30*day, "no such file"), []string{"warning certificate_unreadable certificate//tls/a.pem the certificate could not be reloaded, so the previous one is still in use: no such file"}},
	} {
		var got []string
		var found []api.Problem
		certificateProblems(tt.of, now, problems.Collect(&found))
		for _, p := range found {
			got = append(got, p.Severity+" "+p.Code+" "+p.Subject+" "+p.Text)
		}
		if d := cmp.Diff(tt.want, got); d != "" {
			t.Errorf("%s: (-want +got)\n%s", tt.name, d)
		}
	}
}
