//go:build linux

package e2e

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"

	"meridian/admin/api"
	"meridian/internal/testing/porttest"
)

const webhookType = "application/external.dns.webhook+json;version=1"

// dnsProvider is a running meridian external-dns.
type dnsProvider struct{ webhook, status string }

func startDNSProvider(t *testing.T, r *region, args ...string) dnsProvider {
	t.Helper()
	return startDNSProviderAt(t, r.server(), r.display, r.id, args...)
}

func startDNSProviderAt(t *testing.T, server, location, cluster string, args ...string) dnsProvider {
	t.Helper()
	p := dnsProvider{porttest.Reserve(t, "127.0.0.1").String(), porttest.Reserve(t, "127.0.0.1").String()}
	args = append([]string{
		"meridian", "external-dns", "--server", server, "--location", location, "--cluster", cluster,
		"--listen", p.webhook, "--status-listen", p.status,
	}, args...)
	start(t, nil, args...).Says(t, startTime, "provider started")
	return p
}

// webhookExchange is a line of the file that e2e/kubernetes records.
type webhookExchange struct {
	Route                     string
	Status                    int
	RequestType, ResponseType string
	Request, Response         json.RawMessage
}

// sendTo sends the request, and returns the exchange with the actual response.
func (x webhookExchange) sendTo(t *testing.T, address string) webhookExchange {
	t.Helper()
	method, path, _ := strings.Cut(x.Route, " ")
	request, err := http.NewRequestWithContext(t.Context(), method, "http://"+address+path, bytes.NewReader(x.Request))
	if err != nil {
		t.Fatal(err)
	}
	request.Header.Set("Content-Type", x.RequestType)
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	x.Status, x.ResponseType, x.Response = response.StatusCode, response.Header.Get("Content-Type"), bytes.TrimSpace(body)
	return x
}

func TestExternalDNSRecordedExchanges(t *testing.T) {
	t.Parallel()
	r := startCluster(t, clusterOptions{regions: 2, planSource: "api"}).regions[0]
	p := startDNSProvider(t, r)
	for line := range strings.Lines(read(t, "testdata/externaldns.jsonl")) {
		var want webhookExchange
		if err := json.Unmarshal([]byte(line), &want); err != nil {
			t.Fatal(err)
		}
		got := want.sendTo(t, p.webhook)
		if got.Status != want.Status || got.ResponseType != want.ResponseType || !bytes.Equal(got.Response, want.Response) {
			t.Fatalf("got %d %s %s, want %s", got.Status, got.ResponseType, got.Response, line)
		}
	}
	awaitAnswer(t, startTime, r.at(), "A db.gtm.test", "127.0.9.2")
	awaitAnswer(t, startTime, r.at(), "AAAA db.gtm.test", "::1")
	awaitAnswer(t, startTime, r.at(), "A queue.gtm.test")
}

// webhookRecord returns an A record, whose check is a connection to the port of the gateways.
func webhookRecord(name, targets string, annotations ...string) string {
	var properties []string
	for _, a := range append([]string{"health-protocol=TCP", "health-port=8080"}, annotations...) {
		key, value, _ := strings.Cut(a, "=")
		properties = append(properties, fmt.Sprintf(`{"name":"webhook/meridian-%s","value":%q}`, key, value))
	}
	return fmt.Sprintf(`{"dnsName":"%s.gtm.test","recordType":"A","targets":["%s"],"providerSpecific":[%s]}`,
		name, strings.ReplaceAll(targets, " ", `","`), strings.Join(properties, ","))
}

// list begins a synchronization in which Kubernetes asks for the records.
func (p dnsProvider) list(t *testing.T, records ...string) (current, adjusted webhookExchange) {
	t.Helper()
	adjust := webhookExchange{Route: "POST /adjustendpoints", RequestType: webhookType}
	adjust.Request = []byte("[" + strings.Join(records, ",") + "]")
	return webhookExchange{Route: "GET /records"}.sendTo(t, p.webhook), adjust.sendTo(t, p.webhook)
}

// change is like apply, for a cluster that also has other names.
func (p dnsProvider) change(t *testing.T, kind, problems string, records ...string) {
	t.Helper()
	p.list(t, webhookRecord("another", "127.0.9.99"))
	p.apply(t, kind, problems, records...)
}

// apply sends changes of one kind, and expects the problems, which are written as NAME:REASON.
func (p dnsProvider) apply(t *testing.T, kind, problems string, records ...string) {
	t.Helper()
	body := fmt.Sprintf(`{%q:[%s]}`, kind, strings.Join(records, ","))
	got := webhookExchange{Route: "POST /records", RequestType: webhookType, Request: []byte(body)}.sendTo(t, p.webhook)
	want := http.StatusNoContent
	metrics := webhookExchange{Route: "GET /metrics"}.sendTo(t, p.status).Response
	for problem := range strings.FieldsSeq(problems) {
		name, reason, _ := strings.Cut(problem, ":")
		if slices.Contains([]string{"contested", "invalid_annotation", "not_owned", "rejected"}, reason) {
			want = http.StatusServiceUnavailable
		}
		if !bytes.Contains(metrics, fmt.Appendf(nil, `{host="%s.gtm.test",reason=%q} 1`, name, reason)) {
			t.Errorf("got the metrics\n%s\nwant the problem %s", metrics, problem)
		}
	}
	if got.Status != want {
		t.Fatalf("%s: got %d %s, want %d", body, got.Status, got.Response, want)
	}
}

func (n *node) awaitOnline(t *testing.T, profiles ...string) {
	t.Helper()
	for _, name := range profiles {
		eventually(t, startTime, name+" being online", func() (bool, string) {
			p, err := n.api.Profile(t.Context(), name)
			waiting := slices.ContainsFunc(p.Endpoints, func(e api.Endpoint) bool { return e.MonitorStatus != "Online" })
			return err == nil && !waiting, fmt.Sprint(p.Endpoints, err)
		})
	}
}

func TestExternalDNSSafety(t *testing.T) {
	t.Parallel()
	const extra = "hostnames: [{name: other.test, dns: zone}]\nrecords: |\n  static A 127.0.9.9\n  *.s A 127.0.9.9\n"
	c := startCluster(t, clusterOptions{regions: 2, planSource: "api", extra: extra})
	r := c.regions[0]
	us, eu := startDNSProvider(t, r, "--extra-zone", "other.test"), startDNSProvider(t, c.regions[1])
	inUS, inEU := r.address.String(), c.regions[1].address.String()
	expect := func(name string, want ...string) {
		t.Helper()
		awaitAnswer(t, startTime, r.at(), "A "+name+".gtm.test +subnet="+groups()[1], want...)
	}

	t.Log("names that are taken or invalid do not block the others")
	us.change(t, "create", "contoso:not_owned static:rejected typo:invalid_annotation",
		webhookRecord("contoso", inUS), webhookRecord("static", inUS), webhookRecord("typo", inUS, "wieght=1"),
		webhookRecord("a", inUS), webhookRecord("b", inUS), webhookRecord("c", inUS))
	eu.change(t, "create", "", webhookRecord("a", inEU), webhookRecord("b", inEU))
	expect("contoso", inEU)
	expect("static", "127.0.9.9")
	expect("typo")
	expect("a", inEU)
	for _, each := range c.regions {
		each.awaitOnline(t, "a", "b")
	}

	t.Log("an address is followed despite a bad annotation")
	us.change(t, "updateNew", "c:invalid_annotation", webhookRecord("c", "127.0.9.1", "weight=heavy"))
	expect("c", "127.0.9.1")
	us.change(t, "updateNew", "c:rejected", webhookRecord("c", "127.0.9.2", "routing-method=Geographic", "geo-mapping=MOON"))
	expect("c", "127.0.9.2")

	t.Log("an empty listing removes nothing")
	eu.list(t)
	us.list(t)
	eu.apply(t, "delete", "a:held", webhookRecord("a", inEU)) // a domain filter hides b
	eu.apply(t, "delete", "a:held b:held", webhookRecord("a", inEU), webhookRecord("b", inEU))
	us.apply(t, "delete", "c:held", webhookRecord("a", inUS), webhookRecord("b", inUS), webhookRecord("c", "127.0.9.2"))
	expect("a", inEU)

	t.Log("a name with queries is kept")
	us.change(t, "delete", "c:held", webhookRecord("c", "127.0.9.2"))
	expect("c", "127.0.9.2")

	t.Log("a disabled endpoint stays disabled, and the only working one is kept")
	r.command(t, "endpoint", "disable", "a/external-dns."+c.regions[1].id, "--reason", "test", "--wait", "all")
	eu.change(t, "updateNew", "a:held", webhookRecord("a", "127.0.9.3 127.0.9.4"))
	eu.change(t, "updateNew", "", webhookRecord("a", inEU))
	us.change(t, "delete", "a:held", webhookRecord("a", inUS))
	if got := r.command(t, "profile", "show", "a", "-o", "tsv", "--query", "endpoints[].tier"); got != "available\noff\n" {
		t.Errorf("got the tiers %q, want available and off", got)
	}

	t.Log("a cluster can return to a profile that has kept only a person's endpoint")
	us.change(t, "create", "d:ttl_limited", webhookRecord("d", inUS, "ttl=86400", "routing-method=Priority", "priority=1"))
	r.command(t, "endpoint", "create", "d/standby", "target=127.0.9.5", "priority=2", "alwaysServe=Enabled")
	us.change(t, "delete", "", webhookRecord("d", inUS))
	expect("d", "127.0.9.5")
	eu.change(t, "create", "", webhookRecord("d", inEU, "routing-method=Priority", "priority=1"))
	expect("d", inEU)

	t.Log("a person's wildcard keeps its names")
	r.command(t, "profile", "create", "*.w", "endpoints=[{name: e, location: "+r.id+"}]")
	us.change(t, "create", "x.y.w:not_owned x.s:not_owned", webhookRecord("x.y.w", inEU), webhookRecord("x.s", inEU))
	expect("x.s", "127.0.9.9")
	expect("x.y.w", inUS)

	t.Log("an apex that leads to the gateways is not taken over")
	zone := strings.Replace(webhookRecord("apex", inUS), "apex.gtm.test", "other.test", 1)
	apex := webhookExchange{Route: "POST /records", RequestType: webhookType, Request: []byte(`{"create":[` + zone + `]}`)}
	if got := apex.sendTo(t, us.webhook); got.Status != http.StatusServiceUnavailable {
		t.Errorf("got status %d, want 503", got.Status)
	}
	awaitAnswer(t, startTime, r.at(), "A other.test +subnet="+groups()[1], inEU)

	t.Log("IPv6 is withdrawn when a cluster without it joins")
	us.change(t, "create", "", webhookRecord("six", inUS+" ::1"))
	awaitAnswer(t, startTime, r.at(), "AAAA six.gtm.test", "::1")
	eu.change(t, "create", "", webhookRecord("six", inEU))
	us.change(t, "updateNew", "six:ipv6_unused", webhookRecord("six", inUS+" ::1"))
	awaitAnswer(t, startTime, r.at(), "AAAA six.gtm.test")
	expect("six", inEU)

	t.Log("a team's token is confined to its names")
	token := r.command(t, "token", "create", "pay", "--role", "admin", "--profile", "pay", "--allow-address", inUS,
		"-o", "tsv", "--query", "clear")
	team := startDNSProvider(t, r, "--cluster", "pay", "--token", token)
	team.change(t, "create", "b:not_owned other:not_owned",
		webhookRecord("pay", inUS), webhookRecord("b", inUS), webhookRecord("other", inUS))
	expect("pay", inUS)
	expect("other")
}

func TestExternalDNSWithOtherWriters(t *testing.T) {
	t.Parallel()
	c := startCluster(t, clusterOptions{regions: 2, planSource: "api"})
	r, first, second := c.regions[0], c.regions[0].address.String(), c.regions[1].address.String()
	p, twin := startDNSProvider(t, r), startDNSProvider(t, r)
	expect := func(profile, filter string, want ...string) {
		t.Helper()
		got := r.command(t, "profile", "show", profile, "-o", "tsv", "--query", "sort(endpoints["+filter+"].target)")
		if !slices.Equal(strings.Fields(got), slices.Sorted(slices.Values(want))) {
			t.Errorf("%s: got the targets %q, want %v", profile, got, want)
		}
	}

	t.Log("a disabled address stays out while its resource is deleted and recreated")
	const enabled = "?endpointStatus=='Enabled'"
	endpoint := "a/external-dns." + r.id + "." + second
	p.change(t, "create", "", webhookRecord("a", first+" "+second))
	r.command(t, "endpoint", "create", "a/standby", "target=127.0.9.5", "alwaysServe=Enabled", "location="+r.id, "priority=1")
	r.command(t, "endpoint", "disable", endpoint, "--reason", "test")
	p.change(t, "delete", "a:held", webhookRecord("a", first+" "+second))
	expect("a", enabled, "127.0.9.5")
	p.change(t, "updateNew", "", webhookRecord("a", second))
	if got := (webhookExchange{Route: "GET /metrics"}).sendTo(t, p.status).Response; bytes.Contains(got, []byte(`"held"`)) {
		t.Errorf("got the metrics\n%s\nwant nothing held, because the plan has exactly the listed address", got)
	}
	expect("a", "", second, "127.0.9.5")
	expect("a", enabled, "127.0.9.5")
	p.change(t, "updateNew", "a:held", webhookRecord("a", first))
	expect("a", enabled, first, "127.0.9.5")

	t.Log("a released address is removed once it would get clients")
	r.command(t, "endpoint", "reset", endpoint)
	r.command(t, "endpoint", "disable", endpoint, "--share", "50%", "--reason", "test")
	p.change(t, "updateNew", "", webhookRecord("a", first))
	expect("a", "", first, "127.0.9.5")

	t.Log("a further address does not dilute a share")
	r.command(t, "endpoint", "disable", "a/external-dns."+r.id, "--share", "50%", "--reason", "test")
	p.change(t, "updateNew", "a:held", webhookRecord("a", first+" "+second))
	expect("a", "", first, "127.0.9.5")

	t.Log("a share applies to the next address")
	p.change(t, "updateNew", "", webhookRecord("a", "127.0.9.6"))
	expect("a", "?settings[?property=='shed' && effective=='2048']", "127.0.9.6")

	t.Log("an override applies to the same address after the profile was lost")
	both := webhookRecord("c", first+" "+second)
	p.change(t, "create", "", webhookRecord("c", second))
	p.change(t, "updateNew", "", both)
	r.awaitOnline(t, "c")
	r.command(t, "endpoint", "disable", "c/external-dns."+r.id+"."+first, "--reason", "test")
	for _, provider := range []dnsProvider{p, twin} { // the twin has never seen the profile
		r.command(t, "profile", "delete", "c")
		provider.list(t, both)
		provider.apply(t, "create", "", both)
		expect("c", enabled, second)
	}

	t.Log("one synchronization restores a profile and follows a changed address")
	r.command(t, "profile", "delete", "c")
	p.apply(t, "create", "", webhookRecord("c", first+" 127.0.9.7"))
	expect("c", enabled, "127.0.9.7")

	t.Log("an endpoint that a person adds to a disabled cluster is adopted")
	p.change(t, "create", "", webhookRecord("d", first+" 127.0.9.8"))
	r.command(t, "endpoint", "create", "d/standby", "target=127.0.9.5", "alwaysServe=Enabled", "location="+r.id, "priority=1")
	r.command(t, "endpoint", "disable", "d/external-dns."+r.id+"."+first, "--reason", "test")
	r.command(t, "endpoint", "disable", "d/external-dns."+r.id+".127.0.9.8", "--reason", "test")
	r.command(t, "endpoint", "create", "d/external-dns."+r.id+"."+second,
		"target="+second, "location="+r.display, "priority=1000")
	p.change(t, "updateNew", "", webhookRecord("d", first+" "+second+" 127.0.9.6"))
	expect("d", enabled, second, "127.0.9.5", "127.0.9.6")

	t.Log("two providers with one cluster name end up with the addresses of both")
	for _, problem := range []string{"", "", "", "b:contested", "b:contested"} {
		p.change(t, "updateNew", problem, webhookRecord("b", first))
		twin.change(t, "updateNew", problem, webhookRecord("b", second))
	}
	expect("b", enabled, first, second)
}

// The nodes must accept every mix of targets, and store it so that the next synchronization finds no difference.
func TestExternalDNSMixedTargets(t *testing.T) {
	t.Parallel()
	c := startCluster(t, clusterOptions{regions: 2, planSource: "api"})
	providers := []dnsProvider{startDNSProvider(t, c.regions[0]), startDNSProvider(t, c.regions[1])}
	kinds := []string{"127.0.9.#", "127.0.9.# 127.0.8.#", "fe80::#", "127.0.9.# fe80::#", "lb#.cloud.test"}
	records := func(cluster int) (out []string) {
		for i := range len(kinds) * len(kinds) {
			kind := kinds[[]int{i / len(kinds), i % len(kinds)}[cluster]]
			for _, method := range []string{"performance", "priority", "weighted"} {
				targets := strings.ReplaceAll(kind, "#", strconv.Itoa(cluster+1))
				out = append(out, webhookRecord(fmt.Sprint(method, i), targets, "routing-method="+method, "weight=7"))
			}
		}
		return out
	}
	for _, cluster := range []int{0, 1, 0} {
		providers[cluster].change(t, "create", "", records(cluster)...)
	}
	for cluster, p := range providers {
		listed, got := p.list(t, records(cluster)...)
		if got.Status != http.StatusOK || !bytes.Equal(got.Response, listed.Response) {
			t.Errorf("cluster %d: got %s, want %s", cluster, got.Response, listed.Response)
		}
	}
}

func TestExternalDNSChecksChangedAddress(t *testing.T) {
	t.Parallel()
	c := startCluster(t, clusterOptions{regions: 2, planSource: "api"})
	r := c.regions[0]
	p, dead := startDNSProvider(t, r), webhookRecord("a", "127.0.9.1")
	p.change(t, "create", "", webhookRecord("a", r.address.String()))
	r.awaitOnline(t, "a")
	p.change(t, "updateNew", "", dead)
	got, err := r.api.Profile(t.Context(), "a")
	if err != nil || len(got.Endpoints) != 1 || got.Endpoints[0].Tier != "degraded" {
		t.Errorf("got %+v and the error %v, want one degraded endpoint", got.Endpoints, err)
	}
	if listed, adjusted := p.list(t, dead); !bytes.Equal(listed.Response, adjusted.Response) {
		t.Errorf("got %s, want %s", adjusted.Response, listed.Response)
	}
}
