//go:build linux

package e2e

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"

	"meridian/admin/api"
	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

func TestExternalDNSRecordedExchanges(t *testing.T) {
	harness.Parallel(t)
	r := harness.StartCluster(t, harness.ClusterOptions{Regions: 2, PlanSource: "api"}).Regions[0]
	p := harness.StartDNSProvider(t, r)
	for line := range strings.Lines(hosttest.Read(t, "testdata/externaldns.jsonl")) {
		var want harness.WebhookExchange
		if err := json.Unmarshal([]byte(line), &want); err != nil {
			t.Fatal(err)
		}
		got := want.SendTo(t, p.Webhook)
		if got.Status != want.Status || got.ResponseType != want.ResponseType || !bytes.Equal(got.Response, want.Response) {
			t.Fatalf("got %d %s %s, want %s", got.Status, got.ResponseType, got.Response, line)
		}
	}
	harness.AwaitAnswer(t, harness.StartTime, r.At(), "A db.gtm.test", "127.0.9.2")
	harness.AwaitAnswer(t, harness.StartTime, r.At(), "AAAA db.gtm.test", "::1")
	harness.AwaitAnswer(t, harness.StartTime, r.At(), "A queue.gtm.test")
}

func awaitOnline(t *testing.T, n *harness.Node, profiles ...string) {
	t.Helper()
	for _, name := range profiles {
		hosttest.Eventually(t, harness.StartTime, name+" being online", func() (bool, string) {
			p, err := n.API.Profile(t.Context(), name)
			waiting := slices.ContainsFunc(p.Endpoints, func(e api.Endpoint) bool { return e.MonitorStatus != "Online" })
			return err == nil && !waiting, fmt.Sprint(p.Endpoints, err)
		})
	}
}

// startTargets returns two new addresses that pass the check of harness.WebhookRecord.
func startTargets(t *testing.T) (first, second string) {
	t.Helper()
	address := harness.ReserveAddresses(t)
	first, second = address.String(), address.Next().String()
	for _, host := range []string{first, second} {
		harness.NewOrigin(t, host, fmt.Sprint(host, ":", harness.HTTPPort))
	}
	return first, second
}

func TestExternalDNSSafety(t *testing.T) {
	harness.Parallel(t)
	const extra = "hostnames: [{name: other.test, dns: zone}]\nrecords: |\n  static A 127.0.9.9\n  *.s A 127.0.9.9\n"
	c := harness.StartCluster(t, harness.ClusterOptions{Regions: 2, PlanSource: "api", Extra: extra})
	r := c.Regions[0]
	us, eu := harness.StartDNSProvider(t, r, "--extra-zone", "other.test"), harness.StartDNSProvider(t, c.Regions[1])
	inUS, inEU := r.Address.String(), c.Regions[1].Address.String()
	expect := func(name string, want ...string) {
		t.Helper()
		harness.AwaitAnswer(t, harness.StartTime, r.At(), "A "+name+".gtm.test +subnet="+groups()[1], want...)
	}

	t.Log("names that are taken or invalid do not block the others")
	us.Change(t, "create", "contoso:not_owned static:rejected typo:invalid_annotation",
		harness.WebhookRecord("contoso", inUS), harness.WebhookRecord("static", inUS), harness.WebhookRecord("typo", inUS,
			"wieght=1"),
		harness.WebhookRecord("a", inUS), harness.WebhookRecord("b", inUS), harness.WebhookRecord("c", inUS))
	eu.Change(t, "create", "", harness.WebhookRecord("a", inEU), harness.WebhookRecord("b", inEU))
	expect("contoso", inEU)
	expect("static", "127.0.9.9")
	expect("typo")
	expect("a", inEU)
	for _, each := range c.Regions {
		awaitOnline(t, each.Node, "a", "b")
	}

	t.Log("an address is followed despite a bad annotation")
	interim, latest := startTargets(t)
	us.Change(t, "updateNew", "c:invalid_annotation", harness.WebhookRecord("c", interim, "weight=heavy"))
	expect("c", interim)
	us.Change(t, "updateNew", "c:rejected", harness.WebhookRecord("c", latest, "routing-method=Geographic",
		"geo-mapping=MOON"))
	expect("c", latest)

	t.Log("an empty listing removes nothing")
	eu.List(t)
	us.List(t)
	eu.Apply(t, "delete", "a:held", harness.WebhookRecord("a", inEU)) // a domain filter hides b
	eu.Apply(t, "delete", "a:held b:held", harness.WebhookRecord("a", inEU), harness.WebhookRecord("b", inEU))
	us.Apply(t, "delete", "c:held", harness.WebhookRecord("a", inUS), harness.WebhookRecord("b", inUS),
		harness.WebhookRecord("c", latest))
	expect("a", inEU)

	t.Log("a name with queries is kept")
	us.Change(t, "delete", "c:held", harness.WebhookRecord("c", latest))
	expect("c", latest)

	t.Log("a disabled endpoint stays disabled, and the only working one is kept")
	r.Command(t, "endpoint", "disable", "a/external-dns."+c.Regions[1].ID, "--reason", "test", "--wait", "all")
	eu.Change(t, "updateNew", "a:held", harness.WebhookRecord("a", "127.0.9.3 127.0.9.4"))
	eu.Change(t, "updateNew", "", harness.WebhookRecord("a", inEU))
	us.Change(t, "delete", "a:held", harness.WebhookRecord("a", inUS))
	if got := r.Command(t, "profile", "show", "a", "-o", "tsv", "--query", "endpoints[].tier"); got != "available\noff\n" {
		t.Errorf("got the tiers %q, want available and off", got)
	}

	t.Log("a cluster can return to a profile that has kept only a person's endpoint")
	us.Change(t, "create", "d:ttl_limited", harness.WebhookRecord("d", inUS, "ttl=86400", "routing-method=Priority",
		"priority=1"))
	r.Command(t, "endpoint", "create", "d/standby", "target=127.0.9.5", "priority=2", "alwaysServe=Enabled")
	us.Change(t, "delete", "", harness.WebhookRecord("d", inUS))
	expect("d", "127.0.9.5")
	eu.Change(t, "create", "", harness.WebhookRecord("d", inEU, "routing-method=Priority", "priority=1"))
	expect("d", inEU)

	t.Log("a person's wildcard keeps its names")
	r.Command(t, "profile", "create", "*.w", "endpoints=[{name: e, location: "+r.ID+"}]")
	us.Change(t, "create", "x.y.w:not_owned x.s:not_owned", harness.WebhookRecord("x.y.w", inEU),
		harness.WebhookRecord("x.s", inEU))
	expect("x.s", "127.0.9.9")
	expect("x.y.w", inUS)

	t.Log("an apex that leads to the gateways is not taken over")
	zone := strings.Replace(harness.WebhookRecord("apex", inUS), "apex.gtm.test", "other.test", 1)
	apex := harness.WebhookExchange{Route: "POST /records", RequestType: harness.WebhookType, Request: []byte(`{"create":[` + zone + `]}`)}
	if got := apex.SendTo(t, us.Webhook); got.Status != http.StatusServiceUnavailable {
		t.Errorf("got status %d, want 503", got.Status)
	}
	harness.AwaitAnswer(t, harness.StartTime, r.At(), "A other.test +subnet="+groups()[1], inEU)

	t.Log("IPv6 is withdrawn when a cluster without it joins")
	us.Change(t, "create", "", harness.WebhookRecord("six", inUS+" ::1"))
	harness.AwaitAnswer(t, harness.StartTime, r.At(), "AAAA six.gtm.test", "::1")
	eu.Change(t, "create", "", harness.WebhookRecord("six", inEU))
	us.Change(t, "updateNew", "six:ipv6_unused", harness.WebhookRecord("six", inUS+" ::1"))
	harness.AwaitAnswer(t, harness.StartTime, r.At(), "AAAA six.gtm.test")
	expect("six", inEU)

	t.Log("a team's token is confined to its names")
	token := r.Command(t, "token", "create", "pay", "--role", "admin", "--profile", "pay", "--allow-address", inUS,
		"-o", "tsv", "--query", "clear")
	team := harness.StartDNSProvider(t, r, "--cluster", "pay", "--token", token)
	team.Change(t, "create", "b:not_owned other:not_owned",
		harness.WebhookRecord("pay", inUS), harness.WebhookRecord("b", inUS), harness.WebhookRecord("other", inUS))
	expect("pay", inUS)
	expect("other")
}

func TestExternalDNSWithOtherWriters(t *testing.T) {
	harness.Parallel(t)
	c := harness.StartCluster(t, harness.ClusterOptions{Regions: 2, PlanSource: "api"})
	r, first, second := c.Regions[0], c.Regions[0].Address.String(), c.Regions[1].Address.String()
	p, twin := harness.StartDNSProvider(t, r), harness.StartDNSProvider(t, r)
	expect := func(profile, filter string, want ...string) {
		t.Helper()
		got := r.Command(t, "profile", "show", profile, "-o", "tsv", "--query", "sort(endpoints["+filter+"].target)")
		if !slices.Equal(strings.Fields(got), slices.Sorted(slices.Values(want))) {
			t.Errorf("%s: got the targets %q, want %v", profile, got, want)
		}
	}

	t.Log("a disabled address stays out while its resource is deleted and recreated")
	const enabled = "?endpointStatus=='Enabled'"
	endpoint := "a/external-dns." + r.ID + "." + second
	p.Change(t, "create", "", harness.WebhookRecord("a", first+" "+second))
	r.Command(t, "endpoint", "create", "a/standby", "target=127.0.9.5", "alwaysServe=Enabled", "location="+r.ID, "priority=1")
	r.Command(t, "endpoint", "disable", endpoint, "--reason", "test")
	p.Change(t, "delete", "a:held", harness.WebhookRecord("a", first+" "+second))
	expect("a", enabled, "127.0.9.5")
	p.Change(t, "updateNew", "", harness.WebhookRecord("a", second))
	if got := (harness.WebhookExchange{Route: "GET /metrics"}).SendTo(t, p.Status).Response; bytes.Contains(got, []byte(`"held"`)) {
		t.Errorf("got the metrics\n%s\nwant nothing held, because the plan has exactly the listed address", got)
	}
	expect("a", "", second, "127.0.9.5")
	expect("a", enabled, "127.0.9.5")
	p.Change(t, "updateNew", "a:held", harness.WebhookRecord("a", first))
	expect("a", enabled, first, "127.0.9.5")

	t.Log("a released address is removed once it would get clients")
	r.Command(t, "endpoint", "reset", endpoint)
	r.Command(t, "endpoint", "disable", endpoint, "--share", "50%", "--reason", "test")
	p.Change(t, "updateNew", "", harness.WebhookRecord("a", first))
	expect("a", "", first, "127.0.9.5")

	t.Log("a further address does not dilute a share")
	r.Command(t, "endpoint", "disable", "a/external-dns."+r.ID, "--share", "50%", "--reason", "test")
	p.Change(t, "updateNew", "a:held", harness.WebhookRecord("a", first+" "+second))
	expect("a", "", first, "127.0.9.5")

	t.Log("a share applies to the next address")
	next, _ := startTargets(t)
	p.Change(t, "updateNew", "", harness.WebhookRecord("a", next))
	expect("a", "?settings[?property=='shed' && effective=='2048']", next)

	t.Log("an override applies to the same address after the profile was lost")
	both := harness.WebhookRecord("c", first+" "+second)
	p.Change(t, "create", "", harness.WebhookRecord("c", second))
	p.Change(t, "updateNew", "", both)
	awaitOnline(t, r.Node, "c")
	r.Command(t, "endpoint", "disable", "c/external-dns."+r.ID+"."+first, "--reason", "test")
	for _, provider := range []harness.DNSProvider{p, twin} { // the twin has never seen the profile
		r.Command(t, "profile", "delete", "c")
		provider.List(t, both)
		provider.Apply(t, "create", "", both)
		expect("c", enabled, second)
	}

	t.Log("one synchronization restores a profile and follows a changed address")
	r.Command(t, "profile", "delete", "c")
	p.Apply(t, "create", "", harness.WebhookRecord("c", first+" 127.0.9.7"))
	expect("c", enabled, "127.0.9.7")

	t.Log("an endpoint that a person adds to a disabled cluster is adopted")
	p.Change(t, "create", "", harness.WebhookRecord("d", first+" 127.0.9.8"))
	r.Command(t, "endpoint", "create", "d/standby", "target=127.0.9.5", "alwaysServe=Enabled", "location="+r.ID, "priority=1")
	r.Command(t, "endpoint", "disable", "d/external-dns."+r.ID+"."+first, "--reason", "test")
	r.Command(t, "endpoint", "disable", "d/external-dns."+r.ID+".127.0.9.8", "--reason", "test")
	r.Command(t, "endpoint", "create", "d/external-dns."+r.ID+"."+second,
		"target="+second, "location="+r.Display, "priority=1000")
	p.Change(t, "updateNew", "", harness.WebhookRecord("d", first+" "+second+" 127.0.9.6"))
	expect("d", enabled, second, "127.0.9.5", "127.0.9.6")

	t.Log("two providers with one cluster name end up with the addresses of both")
	for _, problem := range []string{"", "", "", "b:contested", "b:contested"} {
		p.Change(t, "updateNew", problem, harness.WebhookRecord("b", first))
		twin.Change(t, "updateNew", problem, harness.WebhookRecord("b", second))
	}
	expect("b", enabled, first, second)
}

// The nodes must accept every mix of targets, and store it so that the next synchronization finds no difference.
func TestExternalDNSMixedTargets(t *testing.T) {
	harness.Parallel(t)
	c := harness.StartCluster(t, harness.ClusterOptions{Regions: 2, PlanSource: "api"})
	providers := []harness.DNSProvider{
		harness.StartDNSProvider(t, c.Regions[0]), harness.StartDNSProvider(t, c.Regions[1]),
	}
	kinds := []string{"127.0.9.#", "127.0.9.# 127.0.8.#", "fe80::#", "127.0.9.# fe80::#", "lb#.cloud.test"}
	records := func(cluster int) (out []string) {
		for i := range len(kinds) * len(kinds) {
			kind := kinds[[]int{i / len(kinds), i % len(kinds)}[cluster]]
			for _, method := range []string{"performance", "priority", "weighted"} {
				targets := strings.ReplaceAll(kind, "#", strconv.Itoa(cluster+1))
				out = append(out, harness.WebhookRecord(fmt.Sprint(method, i), targets, "routing-method="+method, "weight=7"))
			}
		}
		return out
	}
	for _, cluster := range []int{0, 1, 0} {
		providers[cluster].Change(t, "create", "", records(cluster)...)
	}
	for cluster, p := range providers {
		listed, got := p.List(t, records(cluster)...)
		if got.Status != http.StatusOK || !bytes.Equal(got.Response, listed.Response) {
			t.Errorf("cluster %d: got %s, want %s", cluster, got.Response, listed.Response)
		}
	}
}

func TestExternalDNSChecksChangedAddress(t *testing.T) {
	harness.Parallel(t)
	c := harness.StartCluster(t, harness.ClusterOptions{Regions: 2, PlanSource: "api"})
	r := c.Regions[0]
	p, dead := harness.StartDNSProvider(t, r), harness.WebhookRecord("a", "127.0.9.1")
	old := harness.ReserveAddresses(t).String()
	origin := harness.NewOrigin(t, "old", fmt.Sprint(old, ":", harness.HTTPPort))
	p.Change(t, "create", "", harness.WebhookRecord("a", old))
	awaitOnline(t, r.Node, "a")
	p.Change(t, "updateNew", "a:rejected", harness.WebhookRecord("a", "127.0.9.2"))
	harness.AwaitAnswer(t, harness.StartTime, r.At(), "A a.gtm.test", old)

	t.Log("the address changes once the old one has failed too")
	origin.Server.Close()
	hosttest.Eventually(t, harness.StartTime, "the old address being down", func() (bool, string) {
		got, err := r.API.Profile(t.Context(), "a")
		return err == nil && got.Endpoints[0].MonitorStatus == "Degraded", fmt.Sprint(got.Endpoints, err)
	})
	p.Change(t, "updateNew", "", dead)
	got, err := r.API.Profile(t.Context(), "a")
	if err != nil || len(got.Endpoints) != 1 || got.Endpoints[0].Tier != "degraded" {
		t.Errorf("got %+v and the error %v, want one degraded endpoint", got.Endpoints, err)
	}
	if listed, adjusted := p.List(t, dead); !bytes.Equal(listed.Response, adjusted.Response) {
		t.Errorf("got %s, want %s", adjusted.Response, listed.Response)
	}
}
