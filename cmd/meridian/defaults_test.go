package main

import (
	"fmt"
	"strings"
	"testing"

	"meridian/configs"
	"meridian/internal/testing/longtest"
)

// effectiveSettings returns the steering mode, the TTL and the probe timing of a profile in service.yaml.
func effectiveSettings(t *testing.T, name string) string {
	t.Helper()
	b, err := configs.LoadBundle("service.yaml")
	if err != nil {
		t.Fatal(err)
	}
	s, err := b.Compile(configs.Options{})
	if err != nil {
		t.Fatal(err)
	}
	id, _ := s.FindProfile(name)
	out := fmt.Sprint(s.Plan.Profiles[id].Steering, s.Plan.Profiles[id].TTL)
	for i := range s.Monitors {
		if c := &s.Monitors[i].Check; string(s.Monitors[i].Profile) == name {
			return out + " " + fmt.Sprint(c.Interval, c.Timeout, c.FastInterval)
		}
	}
	return out
}

const gatewayDocument = `name: www
zone: gtm.test
nameServers: [{name: a.example.net}, {name: b.example.net}]
locations: [{name: eastus, sku: {capacity: 1}}]
apis: [{name: a, serviceUrl: "http://10.0.0.1"}]
`

func TestServiceAddInheritsDefaults(t *testing.T) {
	longtest.SkipUnderRace(t)
	const first = "profiles:\n  - {name: www, ttl: 10, steering: observe, " +
		"monitorConfig: {intervalInSeconds: 10, timeoutInSeconds: 3, fastInterval: 250ms}}\n"
	for keys, want := range map[string]string{
		"":    "apply 30 10s 5s 500ms",
		first: "apply 30 10s 5s 500ms",
		"profileDefaults: {steering: off, ttl: 7, monitorConfig: {timeoutInSeconds: 2}}\n" + first: "off 7 10s 2s 500ms",
	} {
		t.Chdir(t.TempDir())
		write(t, ".", "service.yaml", gatewayDocument+keys)
		mustSucceed(t, "service add pay --file service.yaml --target eastus=192.0.2.9")
		if got := effectiveSettings(t, "pay"); got != want {
			t.Errorf("%s: got %s, want %s", keys, got, want)
		}
	}
}

func TestDualStackDashboard(t *testing.T) {
	longtest.SkipUnderRace(t)
	t.Chdir(t.TempDir())
	mustSucceed(t, "init --zone gtm.test --node eastus=192.0.2.1+2001:db8::1 --target eastus=192.0.2.9 --dashboard https")
	if got := fileTexts("node.yaml"); !strings.Contains(got, `listen: ":8053"`) {
		t.Errorf("got\n%s\nwant the admin API in both address families", got)
	}
}
