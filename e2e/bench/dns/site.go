//go:build linux

package main

import (
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"net/netip"
	"strings"

	"meridian/e2e/bench/rig"
	"meridian/routing"
	"meridian/routing/geo"
)

// site is a region for performance routing.
type site struct {
	label, location string
	at              geo.Coordinates
}

func siteNames() []string {
	return []string{
		"West US 2", "East US", "Central US", "South Central US", "Canada Central", "Brazil South", "North Europe", "West Europe",
		"UK South", "France Central", "Germany West Central", "Sweden Central", "UAE North", "South Africa North", "Central India",
		"Southeast Asia", "East Asia", "Japan East", "Korea Central", "Australia East",
	}
}

func sites() (out []site) {
	for _, name := range siteNames() {
		at, _ := geo.RegionOf(name)
		out = append(out, site{string(routing.ParseLocationName(name)), name, at})
	}
	return out
}

// siteAddr returns the address of the i-th site.
func siteAddr(i int) netip.Addr { return netip.AddrFrom4([4]byte{198, 19, 0, byte(i + 1)}) }

func siteAddrs(n int) []netip.Addr {
	out := make([]netip.Addr, n)
	for i := range out {
		out[i] = siteAddr(i)
	}
	return out
}

// country is the location of a network in the synthetic database.
type country struct {
	code, continent string
	at              geo.Coordinates
}

func countries() (out []country) {
	for _, c := range [][2]string{
		{"NA", "US CA MX GT"},
		{"SA", "BR AR CL CO PE"},
		{"EU", "GB IE FR DE NL BE ES PT IT CH AT PL CZ SE NO FI DK GR RO UA"},
		{"AS", "TR IL SA AE IN PK BD TH VN SG MY ID PH CN HK TW JP KR KZ"},
		{"AF", "EG MA NG KE ZA GH"},
		{"OC", "AU NZ"},
	} {
		for code := range strings.FieldsSeq(c[1]) {
			at, _ := geo.Country(routing.GeoCode(code))
			out = append(out, country{code, c[0], at})
		}
	}
	return out
}

// nearest returns the index of the site nearest to a country.
func nearest(c country) int {
	best, least := 0, math.Inf(1)
	for i, s := range sites() {
		if d := c.at.DistanceKm(s.at); d < least {
			best, least = i, d
		}
	}
	return best
}

// staticNames is how many address records the zone has.
const staticNames = 1000

func staticName(i int) string { return fmt.Sprintf("h%04d", i) }

func staticAddr(i int) netip.Addr { return netip.AddrFrom4([4]byte{198, 18, byte(i >> 8), byte(i)}) }

const (
	maxProfiles  = 10_000 // limit of a service document: further names are records
	maxLocations = 300    // limit of a service document
	candidates   = 8      // endpoints per profile, fewer if there are fewer locations
)

// plan is a generated service document, by its size.
type plan struct{ names, locations int }

func plans() (out []plan) {
	for _, names := range []int{10, 1000, maxProfiles, 100_000} {
		for _, locations := range []int{3, maxLocations} {
			out = append(out, plan{names, locations})
		}
	}
	return out
}

func (p plan) String() string { return fmt.Sprintf("%dx%d", p.names, p.locations) }

func (p plan) profiles() int { return min(p.names, maxProfiles) }
func (p plan) records() int  { return p.names - p.profiles() }

// prepare writes the configuration files of a node.
func (p plan) prepare(at rig.Place) ([]string, error) {
	node := fmt.Sprintf(`node: {name: bench, location: l000, roles: [dns, admin], dataDir: data}
dns: {listen: ["%s"], rateLimit: {enabled: false}}
admin: {socket: admin.sock}
log: {level: warn}
service: service.yaml
`, at.Addr)
	return []string{"", "serve", "-c", "node.yaml"}, errors.Join(at.Write("node.yaml", node), at.Write("service.yaml", p.service(0)))
}

// service returns the service document; each version has one record more.
func (p plan) service(version int) string {
	var b strings.Builder
	fmt.Fprintf(&b, "name: p0\nzone: %s\nnameServers: [{name: ns1.%s, addresses: [127.0.0.1]}]\nlocations:\n", zone, zone)
	for i := range p.locations {
		fmt.Fprintf(&b, "  - {name: %s, latitude: %d, longitude: %d, gateways: [{name: g%03d, addresses: [%s]}]}\n",
			locationName(i), i%120-60, i*7%360-180, i, gatewayAddr(i))
	}
	b.WriteString("profiles:\n")
	for i := range p.profiles() {
		fmt.Fprintf(&b, "  - name: p%d\n    trafficRoutingMethod: %s\n    endpoints:\n", i, []string{"Priority", "Performance", "Weighted"}[i%3])
		for _, l := range p.choices(i) {
			fmt.Fprintf(&b, "      - {name: %s, location: %s}\n", locationName(l), locationName(l))
		}
	}
	b.WriteString("records: |\n")
	for i := range p.records() {
		fmt.Fprintf(&b, "  r%d A %s\n", i, staticAddr(i))
	}
	for i := range version + 1 {
		fmt.Fprintf(&b, "  %s A %s\n", renewedName(i), staticAddr(i))
	}
	return b.String()
}

func locationName(i int) string      { return fmt.Sprintf("l%03d", i) }
func gatewayAddr(i int) netip.Addr   { return netip.AddrFrom4([4]byte{198, 19, byte(i >> 8), byte(i)}) }
func renewedName(version int) string { return fmt.Sprintf("plan%d", version) }
func profileName(i int) string       { return fmt.Sprintf("p%d", i) }
func ask(name string, want ...netip.Addr) question {
	q := question{wire: appendQuery(nil, name+"."+zone, nil)}
	for _, a := range want {
		q.addrs = append(q.addrs, a.As4())
	}
	if len(want) == 0 {
		q.rcode = rcodeNameError
	}
	return q
}

// choices returns the locations of a profile in order of priority.
func (p plan) choices(profile int) []int {
	out := make([]int, min(candidates, p.locations))
	for j := range out {
		out[j] = (profile*7 + j) % p.locations
	}
	return out
}

// first returns the question for the first profile while its first so many
// choices are disabled.
func (p plan) first(away int) question {
	return ask(profileName(0), gatewayAddr(p.choices(0)[away]))
}

// questions returns random queries, alternating between profiles and records if
// there are both.
func (p plan) questions(n int) []question {
	rng := rand.New(rand.NewPCG(uint64(p.names), 1))
	out := make([]question, n)
	for i := range out {
		if p.records() > 0 && i%2 == 1 {
			r := rng.IntN(p.records())
			out[i] = ask(fmt.Sprintf("r%d", r), staticAddr(r))
			continue
		}
		profile := rng.IntN(p.profiles())
		var want []netip.Addr
		for _, l := range p.choices(profile) {
			want = append(want, gatewayAddr(l))
		}
		out[i] = ask(profileName(profile), want...)
	}
	return out
}

// toggle is a setting that changes the answer for the first profile.
type toggle struct {
	name, path string
	off, on    string
	want       question // while it is disabled
}

func (p plan) toggles() []toggle {
	if p.locations == 0 {
		p.locations = 2 // only their names are needed
	}
	profile, location := profileName(0), locationName(0)
	return []toggle{
		{"location", "/v1/locations/" + location, `{"disableGateway":true}`, `{"disableGateway":false}`, p.first(1)},
		{"endpoint", "/v1/profiles/" + profile + "/endpoints/" + location, `{"endpointStatus":"Disabled"}`, `{"endpointStatus":"Enabled"}`, p.first(1)},
		{"profile", "/v1/profiles/" + profile, `{"profileStatus":"Disabled"}`, `{"profileStatus":"Enabled"}`, ask(profile)},
		{"verdict", "/v1/targets/@" + location + "%2Fg000%2F" + gatewayAddr(0).String(), `{"verdict":"down"}`, `{"verdict":null}`, p.first(1)},
	}
}
