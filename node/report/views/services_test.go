package views

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"meridian/admin/api"
	"meridian/healthprobe"
	"meridian/routing"
)

func TestServicesByLocation(t *testing.T) {
	const document, us = `
locations:
  - {name: westus2, gateways: [{name: us, addresses: [192.0.2.1]}]}
  - {name: westeurope, disableGateway: true, gateways: [{name: eu, addresses: [192.0.2.2]}]}
profiles:
  - {name: pay, monitorConfig: {path: /pay}, endpoints: [{name: us, location: westus2}]}
  - {name: shop, trafficRoutingMethod: Priority, endpoints: [{name: part, profile: part}]}
  - {name: part, endpoints: [{name: a, location: westus2, target: 192.0.2.8}, {name: b, location: westus2, target: 192.0.2.9}]}
`, "@westus2/us/192.0.2.1"
	up, down := healthprobe.Decision{Health: routing.Up}, healthprobe.Decision{Health: routing.Down}
	statuses := map[healthprobe.TargetID]healthprobe.Decision{us: down, "pay/us" + us: up, "part/a": up, "part/b": down}
	l := liveView{servingDocument(t, document, statuses)}
	want := "[{contoso contoso.gtm.test map[westeurope:disabled westus2:down] map[] active <nil>} " +
		"{shop shop.gtm.test map[westus2:degraded] map[] active <nil>} " +
		"{part part.gtm.test map[westus2:degraded] map[]  <nil>} {pay pay.gtm.test map[westus2:up] map[] active <nil>}]"
	if got := fmt.Sprint(l.services()); got != want || len(l.lost()) != 0 {
		t.Errorf("got %s and lost locations %v, want %s and none", got, l.lost(), want)
	}
	var status api.Status
	l.count(&status)
	// The three profiles of the document and the gateway profile are defined.
	if got := status.Defined; got.Profiles.Total != 4 || got.Endpoints.Total != 6 || status.Profiles.Total <= 4 {
		t.Errorf("got %+v of %+v, want 4 defined profiles with 6 endpoints, and more in total", got, status.Profiles)
	}
	statuses["pay/us"+us] = down
	l = liveView{servingDocument(t, document, statuses)}
	if lost := l.lost(); !slices.Contains(lost, "westus2") || !l.ExplainsFailure(l.Index.Monitor["pay/us"+us], true) {
		t.Errorf("got lost locations %v, want westus2 as the only cause", lost)
	}
}

func TestNestedProfileIsShownWhereItServes(t *testing.T) {
	l := liveView{servingDocument(t, `
locations: [{name: westus2}, {name: westeurope}]
profiles:
  - {name: shop, trafficRoutingMethod: Performance, endpoints: [{name: eu, profile: part, endpointLocation: westeurope}]}
  - {name: part, endpoints: [{name: a, location: westus2, target: 192.0.2.8}, {name: b, location: westeurope, target: 192.0.2.9}]}
`, map[healthprobe.TargetID]healthprobe.Decision{"part/a": {Health: routing.Up}, "part/b": {Health: routing.Down}})}
	if got := l.services()[0].Locations; got["westeurope"] != "down" || got["westus2"] != "up" {
		t.Errorf("got %v, want it down only in westeurope", got)
	}
}

// The status of a team is filtered from this list, so it must not end before the team's services.
func TestAllServicesAreListed(t *testing.T) {
	const count = 1100
	var document strings.Builder
	document.WriteString("locations: [{name: westus2, gateways: [{name: us, addresses: [192.0.2.1]}]}]\nprofiles:\n")
	for i := range count {
		fmt.Fprintf(&document, "  - {name: s%d, endpoints: [{name: us, location: westus2}]}\n", i)
	}
	if got := len(liveView{servingDocument(t, document.String(), nil)}.services()); got < count {
		t.Errorf("got %d services, want at least %d", got, count)
	}
}
