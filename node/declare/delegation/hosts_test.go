package delegation

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/internal/network/dnswire"
	"meridian/internal/testing/dnstest"
)

func TestEvaluateCAA(t *testing.T) {
	const ok, forbidden, unknown = api.HostOK, api.HostWarning, api.HostNotChecked
	ca := issuer{names: []string{"ca.test", "old.test"}, account: "https://ca.test/1"}
	for _, tt := range []struct {
		records         string
		ca              issuer
		plain, wildcard api.HostResult
	}{
		{`0 ISSUE " Old.Test ; "|0 issue ";"`, ca, ok, ok},
		{`0 issue "ca.test."|0 issue "a.ca.test"|0 issue ""`, ca, forbidden, forbidden},
		{`0 issue ";"|128 issuewild "ca.test"`, ca, forbidden, ok},
		{`0 issue "ca.test"|0 issuewild ";"`, ca, ok, forbidden},
		{`128 iodef "mailto:a@b.test"|1 future "x"`, ca, ok, ok},
		{`0 issue "ca.test"|129 future "x"`, ca, forbidden, forbidden},
		{`0 issue "ca.test; validationmethods=http-01,dns-01; accounturi=https://ca.test/1; a=b"`, ca, ok, ok},
		{`0 issue "ca.test; validationmethods=http-01"|0 issue "ca.test; accounturi=x"`, ca, forbidden, forbidden},
		{`0 issue "ca.test; accounturi=x; accounturi=https://ca.test/1"|0 issue "ca.test; x"`, ca, forbidden, forbidden},
		{`0 issue "ca.test; accounturi=x"|0 issue "ca.test"`, issuer{names: ca.names}, ok, ok},
		{`0 issue "ca.test; accounturi=x"|0 issue "ca.test; x"`, issuer{names: ca.names}, unknown, unknown},
		{`0 issuewild "ca.test"`, issuer{err: errors.New("down")}, ok, unknown},
	} {
		records, errs := dnswire.ParseRecords("@ CAA "+strings.ReplaceAll(tt.records, "|", "\n@ CAA "), "test.", 60)
		if errs != nil {
			t.Fatal(errs)
		}
		for range 2 {
			for wildcard, want := range map[bool]api.HostResult{false: tt.plain, true: tt.wildcard} {
				if got := evaluateCAA(records, wildcard, func() issuer { return tt.ca }); got.result != want {
					t.Errorf("%s, wildcard %v: got %v, want %s", tt.records, wildcard, got, want)
				}
			}
			slices.Reverse(records)
		}
	}
}

func TestHostsWithoutAnswersAreNotChecked(t *testing.T) {
	var hosts strings.Builder
	for i := range 1000 {
		fmt.Fprintf(&hosts, "- {name: h%d.example.com, dns: cname, profile: shop}\n", i)
	}
	ended, end := context.WithCancel(t.Context())
	defer end()
	for name, answer := range map[string]func(_, _ string) dnstest.Answer{
		"refused":  func(_, _ string) dnstest.Answer { return dnstest.Answer{Rcode: "REFUSED"} },
		"referral": func(_, _ string) dnstest.Answer { return dnstest.Answer{Authority: []string{"com. 60 IN NS a.test."}} },
		"silent":   func(_, _ string) dnstest.Answer { <-ended.Done(); return dnstest.Answer{} },
	} {
		server, err := dnstest.NewServer("127.0.0.1:0", false, answer)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(server.Close)
		z := newChecker(t, delegated+"hostnames:\n"+hosts.String(), server.Addr(), Options{})
		l, _ := z.opts.Live()
		ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
		got := z.checkHosts(ctx, l)
		cancel()
		checked := slices.ContainsFunc(got.Checks, func(c api.HostCheck) bool { return c.Result != api.HostNotChecked })
		if got.OK || checked || len(got.Checks) != 1000 {
			t.Errorf("%s: got %v and so on, want 1000 names that are not checked", name, got.Checks[0])
		}
	}
}
