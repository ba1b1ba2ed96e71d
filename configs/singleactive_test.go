package configs_test

import (
	"strings"
	"testing"
	"time"

	"meridian/configs"
)

const (
	// singleActiveDocument ends inside the profile shop.
	singleActiveDocument = `name: contoso
zone: gtm.test
nameServers: [{name: ns1.gtm.test, addresses: [192.0.2.1]}]
locations: [{name: westus2}, {name: westeurope}]
profiles:
  - {name: shop, `
	activeEndpoint = "endpoints: [{name: us, target: 192.0.2.7, location: westus2}"
	withStandby    = activeEndpoint + ", {name: eu, target: 192.0.2.8, location: westeurope}]"
	activePassive  = "trafficRoutingMethod: Priority, " + withStandby
	// nestingShop continues with a second profile.
	nestingShop = "}\n  - {name: outer, trafficRoutingMethod: Weighted, endpoints: [{name: a, profile: shop}]"
)

func compileShop(keys string) (*configs.Service, error) {
	b, err := configs.NewBundle("service.yaml", []byte(singleActiveDocument+keys+"}\n"), nil)
	if err != nil {
		return nil, err
	}
	return b.Compile(configs.Options{})
}

func TestSingleActiveErrors(t *testing.T) {
	const single = activePassive + ", singleActive: true"
	for keys, want := range map[string]string{
		"trafficRoutingMethod: Weighted, singleActive: true, " + withStandby: "singleActive: true cannot be used with the Weighted",
		strings.Replace(single, ", location: westeurope", "", 1):             `endpoint "eu" has none`,

		single + nestingShop:                   `profiles[1].endpoints: cannot nest profile "shop"`,
		single + ", steerToStandby: true":      "steerToStandby: true cannot be used with singleActive",
		single + ", failoverDelay: 999ms":      "failoverDelay: 999ms is out of range; must be between 1s and 10m",
		single + ", failoverDelay: 601s":       "must be between 1s and 10m",
		activePassive + ", failoverDelay: 10s": "failoverDelay: requires singleActive: true",
	} {
		if _, err := compileShop(keys); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", keys, err, want)
		}
	}
}

func TestFailoverDelay(t *testing.T) {
	for keys, want := range map[string]time.Duration{
		"": 10 * time.Second, ", failoverDelay: 1s": time.Second, ", failoverDelay: 10m": 10 * time.Minute,
	} {
		s, err := compileShop(activePassive + ", singleActive: true" + keys)
		if err != nil {
			t.Fatal(err)
		}
		_, shop := profileNamed(t, s, "shop")
		if got := s.FailoverDelays["shop"]; got != want || !shop.SingleActive {
			t.Errorf("%q: got %v, want a single active location and %v", keys, got, want)
		}
	}
}

func TestSingleActiveNote(t *testing.T) {
	for keys, want := range map[string]string{
		activePassive: "standbys of shop can",
		activePassive + "}\n  - {name: pay, " + activePassive:                      "standbys of shop, pay can",
		activePassive + ", singleActive: false}\n  - {name: pay, " + activePassive: "profiles[1].singleActive",

		activePassive + ", singleActive: true":                    "",
		activePassive + ", singleActive: false":                   "",
		activePassive + ", steerToStandby: true":                  "",
		activePassive + nestingShop:                               "",
		"trafficRoutingMethod: Priority, " + activeEndpoint + "]": "",
		"trafficRoutingMethod: Weighted, " + withStandby:          "",
	} {
		s, err := compileShop(keys)
		if err != nil {
			t.Fatal(err)
		}
		if got := s.Notes.Error(); !strings.Contains(got, want) || want == "" && got != "" || len(s.Notes) > 1 {
			t.Errorf("%s: got the notes %q, want %q", keys, got, want)
		}
		if strings.Contains(s.Warnings.Error(), "singleActive") {
			t.Errorf("%s: got the warnings %v, want none about singleActive", keys, s.Warnings)
		}
	}
}

func TestManualFailback(t *testing.T) {
	const manual, auto = "monitorConfig: {failback: manual}", "monitorConfig: {failback: auto}"
	const targets = activePassive + ", singleActive: true"
	const gateway = "}\n  - {name: contoso, " + manual
	locations := strings.NewReplacer("target: 192.0.2.7,", "", "target: 192.0.2.8,", "").Replace(targets)
	for _, tt := range []struct{ keys, mode string }{
		{targets, "manual"},
		{targets + ", " + auto, "auto"},
		{strings.Replace(targets, "name: eu", "name: eu, "+manual, 1) + ", " + auto, "manual"},
		{targets + "}\nprofileDefaults: {" + manual, "manual"},
		{targets + ", " + auto + "}\nprofileDefaults: {" + manual, "auto"},
		{targets + gateway, "manual"},
		{locations + gateway, "manual"},
		{locations + ", " + auto + gateway, "auto"},
	} {
		text := singleActiveDocument + tt.keys + "}"
		b, err := configs.NewBundle("service.yaml", []byte(text), nil)
		if err != nil {
			t.Fatal(err)
		}
		s, err := b.Compile(configs.Options{})
		if err != nil {
			t.Fatal(err)
		}
		if got, want := s.ManualFailback["shop"], tt.mode == "manual"; got != want {
			t.Errorf("%s\ngot manual failback %v, want %v", text, got, want)
		}
	}
}
