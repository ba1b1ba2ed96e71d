package dnsserver

import (
	"testing"

	"meridian/dnsserver/dnsconfig"
	"meridian/routing"
)

func TestDirectNames(t *testing.T) {
	w := newSignedWorld(t, 1e6)
	zone := &w.content.Zones[0]
	zone.Profiles["contoso-westus2-01.direct.gtm.test."] = 0
	zone.Direct = dnsconfig.DirectNames{
		Parent:   "direct.gtm.test.",
		Services: map[string]routing.ProfileID{"my-shop": 1}, Locations: map[string]routing.ProfileID{"westus2": 0},
	}
	challenge := Text{Name: "_acme-challenge.direct.gtm.test.", Text: "token", TTL: 5}
	for _, w.content.Texts = range [][]Text{nil, {challenge}} {
		w.publish()
		w.expect("A My-Shop-westus2-01.direct.gtm.test.", "NOERROR A")
		w.expect("AAAA my-shop-westus2-01.direct.gtm.test.", "NOERROR AAAA")
		w.expect("MX my-shop-westus2-01.direct.gtm.test.",
			`NOERROR SOA (\000.my-shop-westus2-01.direct.gtm.test. A AAAA RRSIG NSEC HTTPS)`)
		for _, name := range []string{"shop-westus2-01", "my-shop-mars-01", "my-shop-westus2", "x.my-shop-westus2-01"} {
			name += ".direct.gtm.test."
			w.expect("A "+name, `NOERROR SOA (\000.`+name+" RRSIG NSEC NXNAME)")
		}
	}
}
