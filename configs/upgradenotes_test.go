package configs_test

import (
	"fmt"
	"strings"
	"testing"
)

func TestFormerlyIgnoredCheck(t *testing.T) {
	const document = `name: www
zone: gtm.test
nameServers: [{name: ns.example.net}]
locations: [{name: westus2, gateways: [{name: us, addresses: [192.0.2.1]}]}]
profiles:
  - {name: www, %s}
  - {name: shop, trafficRoutingMethod: Priority, monitorConfig: {port: 81}, endpoints: [%s]}
`
	const plain, location = "monitorConfig: {intervalInSeconds: 5}", "{name: us, location: westus2}"
	for name, tt := range map[string]struct {
		gateway, endpoints string
		warnings           int
	}{
		"only locations":            {plain, location, 1},
		"beside an unprobed target": {plain, location + ", {name: b, target: 192.0.2.2, alwaysServe: Enabled}", 1},
		"beside a nested profile":   {plain, location + ", {name: b, profile: www}", 1},
		"beside a probed target":    {plain, location + ", {name: b, target: 192.0.2.2}", 0},
		"nothing is probed":         {plain, "{name: us, location: westus2, alwaysServe: Enabled}", 0},
		"confirmed":                 {plain, "{name: us, location: westus2, monitorConfig: {}}", 0},
		"document with steering":    {"steering: apply", location, 1},
		"with fastInterval":         {"monitorConfig: {fastInterval: 1s}", location, 1},
	} {
		s, err := compileText(t, fmt.Sprintf(document, tt.gateway, tt.endpoints))
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		got := 0
		for _, w := range s.Warnings {
			got += strings.Count(w.String(), "0.3.0 ignore it")
		}
		if got != tt.warnings {
			t.Errorf("%s: got %v, want %d warnings about the check", name, s.Warnings, tt.warnings)
		}
	}
}

func TestNoteAboutALostHTTPSRecord(t *testing.T) {
	const document = "%s\n" + editionHead + "locations: [{name: westus2, gateways: [{name: us, addresses: [192.0.2.1], %s}]}]"
	for _, tt := range []struct {
		edition, keys string
		notes         int
	}{{"", "tls: true", 1}, {"", "tls: true, alpn: [h2]", 0}, {"", "port: 80", 0}, {"edition: 2", "tls: true", 0}} {
		if s := compileEdition(t, fmt.Sprintf(document, tt.edition, tt.keys)); len(s.Notes) != tt.notes {
			t.Errorf("%+v: got the notes %v", tt, s.Notes)
		}
	}
}
