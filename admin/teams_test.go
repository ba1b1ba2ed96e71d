package admin

import (
	"context"
	"crypto/sha256"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"meridian/admin/api"
)

// ownsByName gives a team the objects that are named like its profile.
type ownsByName struct{}

func (ownsByName) Owns(profiles []string, object string) bool {
	return strings.HasSuffix(object, "/"+profiles[0])
}

func (ownsByName) ProfileName(text string) string { return text }

func teamContext(t *testing.T, profile string) context.Context {
	t.Helper()
	return context.WithValue(t.Context(), visitKey{}, &visit{principal: Principal{Name: "team", Profiles: profile}})
}

func TestTeamsHaveTheirOwnSlots(t *testing.T) {
	s := newSlots(2, "streams")
	var release func()
	for i, tt := range []struct {
		profiles string
		ok       bool
	}{
		{"a", true},
		{"a", true},
		{"a", false},
		{"b", true},
		{"b", true},
		{"", true},
		{"c", true},
		{"c", true},
		{"d", false},
		{"", true},
		{"", false},
	} {
		done, err := s.take(Principal{Name: fmt.Sprint(i), Profiles: tt.profiles})
		if (err == nil) != tt.ok {
			t.Errorf("slot %d for %q: got error %v, want success %t", i, tt.profiles, err, tt.ok)
		}
		if tt.profiles == "c" {
			release = done
		}
	}
	release()
	if _, err := s.take(Principal{Profiles: "d"}); err != nil {
		t.Errorf("after a release: got %v, want a slot", err)
	}
}

func TestBusyCallerEvictsOnlyItsOwnEntries(t *testing.T) {
	logins, results := newSessions(), newReplays()
	cookie, key := logins.begin("admin", "a"), replayKey{Principal{Name: "admin"}, "key"}
	results.begin(key, [sha256.Size]byte{})
	for i := range maxReplays + maxSessions {
		logins.begin("team", "a")
		results.begin(replayKey{Principal{Name: "team"}, fmt.Sprint(i)}, [sha256.Size]byte{})
	}
	if _, found := logins.find(holding(cookie, "a")); !found || logins.live.Len() > maxSessions {
		t.Errorf("got %d sessions, the administrator's found: %t", logins.live.Len(), found)
	}
	if _, fresh := results.begin(key, [sha256.Size]byte{}); fresh || len(results.kept) > maxReplays {
		t.Errorf("got %d stored results, the administrator's lost: %t", len(results.kept), fresh)
	}
}

func TestTeamReadsOnlyItsOwnMetrics(t *testing.T) {
	r := &routes{sources: Sources{Owners: ownsByName{}}}
	for metric, allowed := range map[string]bool{
		`meridian_api_requests_total{api="pay",class="5xx"}`:  true,
		`meridian_backend_attempts_total{backend="pay"}`:      true,
		`meridian_api_requests_total{api="shop"}`:             false,
		`meridian_api_requests_total{api="pay",api="shop"}`:   false,
		`meridian_backend_outlier{backend="pay",pool="shop"}`: false,
		`meridian_api_requests_total{class="pay"}`:            false,
		`meridian_api_requests_total{api="pay"`:               false,
		`meridian_api_requests_total`:                         false,
	} {
		signals := []api.DrillSignal{{Metric: metric}}
		for _, o := range []api.DrillOrder{{Profile: "pay", Block: signals}, {Profile: "pay", Abort: signals}} {
			if err := r.authorizeDrill(teamContext(t, "pay"), &o); (err == nil) != allowed {
				t.Errorf("%s: got error %v, want allowed %t", metric, err, allowed)
			}
			if err := r.authorizeDrill(teamContext(t, ""), &o); err != nil {
				t.Errorf("%s, unrestricted: got %v", metric, err)
			}
		}
	}
}

func TestTeamScrapesOnlyItsOwnSeries(t *testing.T) {
	registry := prometheus.NewRegistry()
	add := func(name string, labels prometheus.Labels) {
		registry.MustRegister(prometheus.NewGauge(prometheus.GaugeOpts{Name: name, ConstLabels: labels}))
	}
	add("cluster", nil)
	add("cluster_by_zone", prometheus.Labels{"zone": "pay"})
	want := ""
	for _, kind := range []string{"api", "backend", "pool", "profile", "target"} {
		for _, name := range []string{"pay", "shop", ""} {
			add(kind, prometheus.Labels{kind: name})
		}
		want += fmt.Sprintf("# HELP %s \n# TYPE %[1]s gauge\n%[1]s{%[1]s=\"pay\"} 0\n", kind)
	}
	add("mixed", prometheus.Labels{"backend": "pay", "pool": "shop"})
	add("mixed", prometheus.Labels{"backend": "shop", "pool": "pay"})
	r := &routes{sources: Sources{Owners: ownsByName{}}}
	handler := r.filterMetrics(Options{Gatherer: registry}.withDefaults())
	scrape := func(profile string) string {
		w := httptest.NewRecorder()
		handler(w, httptest.NewRequestWithContext(teamContext(t, profile), http.MethodGet, "/metrics", nil))
		return w.Body.String()
	}
	for range maxScrapes + 1 { // each scrape releases its slot
		if got := scrape("pay"); got != want {
			t.Fatalf("got:\n%s\nwant:\n%s", got, want)
		}
	}
	if got := scrape(""); !strings.Contains(got, "cluster 0") || strings.Count(got, `"shop"`) != 7 {
		t.Errorf("unrestricted: got:\n%s\nwant all series", got)
	}
}

func TestStatusDoesNotNameOtherTeams(t *testing.T) {
	r := &routes{sources: Sources{Owners: ownsByName{}}}
	all := []api.Problem{
		{Code: "serving_best_effort", Subject: "profile/pay", Text: "all clients of pay, shop are sent to locations that are down"},
		{Code: "serving_best_effort", Subject: "profile/shop", Text: "shop has the same problem", FollowsFrom: "profile/pay"},
	}
	for team, other := range map[string]string{"pay": "shop", "shop": "pay"} {
		got := r.ownProblems(teamContext(t, team), all)
		if len(got) != 1 || strings.Contains(fmt.Sprint(got), other) || !strings.Contains(got[0].Text, "profile show "+team) {
			t.Errorf("%s: got %+v, want one problem that does not name %s", team, got, other)
		}
	}
}

func TestStatusDoesNotNameChangesOfOthers(t *testing.T) {
	r := &routes{sources: Sources{Owners: ownsByName{}}}
	for change, want := range map[api.PrecedingChange]bool{
		{Subject: "secret/pay", By: "alice"}:  true,
		{Subject: "plan", By: "team"}:         true,
		{Subject: "secret/shop", By: "alice"}: false,
	} {
		p := api.Problem{Subject: "profile/pay", Text: "pay is failing" + api.AfterChange + "details", Change: &change}
		got := r.ownProblems(teamContext(t, "pay"), []api.Problem{p})[0]
		if strings.Contains(got.Text, "details") != want || (got.Change != nil) != want {
			t.Errorf("%v: got %+v, want details: %t", change, got, want)
		}
	}
}
