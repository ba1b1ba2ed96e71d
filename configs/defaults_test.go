package configs_test

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"reflect"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"meridian/configs"
	"meridian/configs/importing"
	"meridian/configs/plandiff"
	"meridian/gateway/backend"
	"meridian/healthprobe"
	"meridian/routing"
)

const documentHead = "name: www\nzone: gtm.test\nnameServers: [{name: a.example.net}, {name: b.example.net}]\n"

func bundleOfText(t rapid.TB, text string) *configs.Bundle {
	t.Helper()
	b, err := configs.NewBundle("service.yaml", []byte(text), nil)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// compileAsReceived compiles a document as other nodes receive it.
func compileAsReceived(t rapid.TB, text string, gateways ...configs.Gateway) *configs.Service {
	t.Helper()
	b := bundleOfText(t, text)
	s, err := bundleOfText(t, string(b.Document)).Compile(configs.Options{Gateways: gateways})
	if err != nil || s.Hash != b.Hash {
		t.Fatalf("got %v or another hash for\n%s", err, text)
	}
	return s
}

func timingOf(c *healthprobe.Check) string {
	return fmt.Sprint(c.Interval, c.Timeout, c.Tolerated, c.FastInterval)
}

func TestBuiltInDefaults(t *testing.T) {
	const (
		target  = "profiles: [{name: a, endpoints: [{name: us, target: 192.0.2.1, endpointLocation: westus2}]}]"
		server  = "locations: [{name: westus2, gateways: [{name: us, addresses: [192.0.2.1]}]}]"
		gateway = "locations: [{name: eastus, sku: {capacity: 1}}]\napis: [{name: a, serviceUrl: 'http://10.0.0.1'}]"
		own     = gateway + "\nprofiles: [{name: a, monitorConfig: {path: /up}, endpoints: [{name: us, location: eastus}]}]"
		status  = " /status-0123456789abcdef []"
		root    = " / [{200 399} {401 401} {403 404}]"
	)
	for body, want := range map[string]string{
		target:                         "30 30s apply 10s 5s 2 500ms" + root,
		server:                         "30 30s apply 10s 5s 2 500ms" + root,
		server + "\napis: [{name: a}]": "30 30s apply 10s 5s 2 500ms" + root,
		gateway:                        "10 30s apply 10s 3s 2 250ms" + status,
		own:                            "10 30s apply 10s 5s 2 500ms /up []",
	} {
		node := configs.Gateway{Location: "eastus", Name: "n", Addrs: []netip.Addr{netip.MustParseAddr("192.0.2.9")}, Port: 80}
		s := compileAsReceived(t, documentHead+body, node)
		p, c := &s.Plan.Profiles[0], &s.Monitors[len(s.Monitors)-1].Check
		if got := fmt.Sprintln(p.TTL, s.FollowTime(0), p.Steering, timingOf(c), c.Path, c.Ranges); got != want+"\n" {
			t.Errorf("%s:\ngot  %swant %s", body, got, want)
		}
	}
}

// drawTiming returns the keys of a valid monitorConfig, and its tolerated failures plus 1 if it sets them.
func drawTiming(t *rapid.T) (keys string, attempts int) {
	keys = rapid.SampledFrom([]string{
		"", "intervalInSeconds: 1,", "intervalInSeconds: 60,", "intervalInSeconds: 40, timeoutInSeconds: 25,",
		"timeoutInSeconds: 1,", "fastInterval: off,", "intervalInSeconds: 30, fastInterval: 20s,", "failback: manual,",
	}).Draw(t, "times")
	if attempts = rapid.IntRange(0, 3).Draw(t, "attempts"); attempts > 0 {
		keys += fmt.Sprint(" toleratedNumberOfFailures: ", attempts-1)
	}
	return keys, attempts
}

const checkedProfile = "profiles: [{name: a, trafficRoutingMethod: Priority, monitorConfig: {%s}, " +
	"endpoints: [{name: a, target: 192.0.2.1, monitorConfig: {%s}}, {name: b, target: 192.0.2.2}]}]\n"

func TestTheNearestValueIsInherited(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		shared, third := drawTiming(t)
		profile, second := drawTiming(t)
		endpoint, first := drawTiming(t)
		s := compileAsReceived(t, fmt.Sprintf(documentHead+checkedProfile+
			"profileDefaults: {ttl: 0, steering: off, monitorConfig: {%s}}\n"+
			"backends: [{name: b, url: 'http://10.0.0.1', probe: {}}]", profile, endpoint, shared))
		m, p := &s.Monitors[0], &s.Plan.Profiles[0]
		if err := m.Validate(); err != nil || m.Check.Tolerated+1 != cmp.Or(first, second, third, 3) {
			t.Errorf("got %s, %v", timingOf(&m.Check), err)
		}
		if p.TTL != 0 || p.Steering != routing.SteeringOff {
			t.Errorf("got the TTL %d and steering %v, want those of profileDefaults", p.TTL, p.Steering)
		}
		if c := &s.Probes[0].Check; timingOf(c) != "5s 3s 2 500ms" || c.Failback == healthprobe.FailbackManual {
			t.Errorf("a backend has inherited from profileDefaults: %+v", c)
		}
	})
}

func TestALongTimeoutExtendsTheDefaultInterval(t *testing.T) {
	s := compileAsReceived(t, fmt.Sprintf(documentHead+checkedProfile, "timeoutInSeconds: 25", ""))
	if got := s.Monitors[0].Check.Interval; got != 25*time.Second {
		t.Errorf("got %v, want 25s", got)
	}
}

func TestImportsKeepTheirBehaviour(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		shared, _ := drawTiming(t)
		profile, _ := drawTiming(t)
		endpoint, _ := drawTiming(t)
		source := fmt.Sprintf(documentHead+checkedProfile+"backends: [{name: b, url: 'http://10.0.0.1'}]\n"+
			"apis: [{name: a, serviceUrl: 'http://10.0.0.2'}]", profile, endpoint)
		added := "profileDefaults: {ttl: 5, singleActive: true, monitorConfig: {" + shared + "}}\n"
		alone, merged := &importing.Result{Document: []byte(source)}, &importing.Result{Document: []byte(source)}
		err := errors.Join(configs.StateSourceDefaults(alone, nil),
			configs.StateSourceDefaults(merged, bundleOfText(t, added+documentHead)))
		if err != nil {
			t.Fatal(err)
		}
		behaviour := func(s *configs.Service) []any {
			return []any{s.Plan.Profiles, s.Monitors, s.Backends, s.APIs[0].HostHeader, len(s.Warnings)}
		}
		got := compileAsReceived(t, string(alone.Document))
		if !reflect.DeepEqual(behaviour(got), behaviour(compileAsReceived(t, added+string(merged.Document)))) {
			t.Errorf("the import depends on its destination:\n%s%s", added, merged.Document)
		}
		if check := &got.Monitors[1].Check; profile == "" && timingOf(check) != "30s 10s 3 0s" || check.Ranges != nil {
			t.Errorf("got the check %+v, want that of Azure", check)
		}
		if got.Plan.Profiles[0].TTL != 30 || got.Backends[0].HostHeader != backend.HostOfURL || got.APIs[0].SecondAttempt {
			t.Errorf("the import lacks defaults of Azure:\n%s", alone.Document)
		}
	})
}

func TestSingleActiveIsInherited(t *testing.T) {
	const document = documentHead + "profileDefaults: {singleActive: true}\nlocations: [{name: eastus}]\n" +
		"profiles: [{name: a, %s, endpoints: [{name: a, target: 192.0.2.1, %s}]}]"
	const priority, located = "trafficRoutingMethod: Priority", "location: eastus"
	for _, tt := range []struct {
		profile, endpoint string
		on, fails         bool
	}{
		{priority + ", failoverDelay: 5s", located, true, false},
		{priority + ", singleActive: false", located, false, false},
		{priority + ", steerToStandby: true", located, false, false},
		{"trafficRoutingMethod: Weighted", located, false, false},
		{priority, "priority: 1", false, true},
	} {
		stored := bundleOfText(t, fmt.Sprintf(document, tt.profile, tt.endpoint)).Document
		s, err := bundleOfText(t, string(stored)).Compile(configs.Options{})
		if (err != nil) != tt.fails || err == nil && s.Plan.Profiles[0].SingleActive != tt.on {
			t.Errorf("%+v: got another result, with the error %v", tt, err)
		}
	}
}

func TestProbesSendThePublicName(t *testing.T) {
	const document = documentHead + "locations: [{name: eastus}]\nhostnames: [%s]\n" +
		"backends: [{name: b, probe: {}, %s}, {name: p, type: Pool, pool: {services: [{id: b}]}}]\n" +
		"apis: [{name: a, backend: p, hosts: [%s]}]"
	const plain, named = "url: 'http://app.internal:81'", "url: 'https://app.internal'"
	for _, tt := range []struct{ hostnames, backend, hosts, want string }{
		{"", plain, "", "www.gtm.test"},
		{"{name: shop.example, dns: cname}", plain, "", "shop.example www.gtm.test"},
		{"", plain, "a.gtm.test, a.example", "a.example a.gtm.test www.gtm.test"},
		{"{name: shop.example, dns: cname}", plain, "a.example", "a.example shop.example www.gtm.test"},
		{"", plain, "a.test, b.test, c.test, d.test, e.test", "a.test b.test c.test d.test www.gtm.test"},
		{"", plain, "new.test]}, {name: old, backend: b, hosts: [old.test", "new.test www.gtm.test old.test"},
		{"", plain, "'*.example.com'", "health-check.example.com www.gtm.test"},
		{"", plain + ", hostHeader: backend", "", "app.internal:81"},
		{"", "url: 'https://[2001:db8::1]'", "", "www.gtm.test"},
		{"", "url: 'http://www.gtm.test'", "a.example", "www.gtm.test"},
		{"", named, "", "app.internal"},
		{"", named + ", hostHeader: client", "", "www.gtm.test"},
	} {
		c := compileAsReceived(t, fmt.Sprintf(document, tt.hostnames, tt.backend, tt.hosts)).Probes[0].Check
		if got := strings.Join(append([]string{c.Host}, c.OtherHosts...), " "); got != tt.want {
			t.Errorf("%+v: got %s", tt, got)
		}
	}
}

func TestAStatedProbeHostHasNoFallback(t *testing.T) {
	s := compileAsReceived(t, documentHead+"locations: [{name: eastus}]\n"+
		"backends: [{name: b, url: 'http://10.0.0.1', probe: {customHeaders: [{name: Host, value: b.test}]}}]\n"+
		"apis: [{name: a, backend: b, hosts: [a.test]}]")
	if c := s.Probes[0].Check; c.Host != "b.test" || c.OtherHosts != nil {
		t.Errorf("got %s and %v, want only b.test", c.Host, c.OtherHosts)
	}
}

func TestProbesSendThePublicScheme(t *testing.T) {
	for keys, want := range map[string]string{
		"probe: {}": "[{X-Forwarded-Proto https}]", "probe: {}, hostHeader: backend": "[]", "probe: {protocol: TCP}": "[]",
		"probe: {customHeaders: [{name: x-forwarded-proto, value: http}]}": "[{x-forwarded-proto http}]",
	} {
		s := compileAsReceived(t, documentHead+"backends: [{name: b, url: 'http://10.0.0.1', "+keys+"}]")
		if got := fmt.Sprint(s.Probes[0].Check.Headers); got != want {
			t.Errorf("%s: got %s, want %s", keys, got, want)
		}
	}
}

func TestImpliedChanges(t *testing.T) {
	const document = documentHead + "locations: [{name: eastus}]\n" +
		"profiles: [{name: www, trafficRoutingMethod: Priority}]\nbackends: [{name: b, url: 'http://10.0.0.1', probe: {}}]\n"
	next := compileAsReceived(t, document+"profileDefaults: {singleActive: true}\nhostnames: [{name: a.example, dns: cname}]")
	const want = "[~ profile www: singleActive becomes true ~ backend b: probes send the Host a.example]"
	if got := fmt.Sprint(plandiff.ImpliedChanges(compileAsReceived(t, document), next)); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestLocationsAloneAreAService(t *testing.T) {
	if s := compileAsReceived(t, documentHead+"locations: [{name: eastus}]"); !s.DefaultGatewayProfile {
		t.Error("the gateway profile was not generated")
	}
}
