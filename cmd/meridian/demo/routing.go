package demo

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"strings"
	"text/tabwriter"

	"meridian/routing"
)

// countries shows the location that each name server returns for each sample country.
func (t *tour) countries(context.Context) error {
	table := tabwriter.NewWriter(t.out, 0, 8, 3, ' ', 0)
	header := "  client\tcountry"
	for _, s := range t.sites {
		header += "\tat " + s.Display
	}
	printLine(table, "%s", header)
	for _, c := range sampleClients() {
		if err := t.country(table, c); err != nil {
			return err
		}
	}
	return table.Flush()
}

// country writes the row of one client.
func (t *tour) country(table io.Writer, c sampleClient) error {
	row := fmt.Sprintf("  %s\t%s", c.Net, c.Country)
	var first netip.Addr
	for i, s := range t.sites {
		a, err := s.query(question{name: profileName(serviceName), client: c.Net})
		if err != nil {
			return err
		}
		if i == 0 {
			first = a.first()
		}
		if a.first() != first {
			t.fail(fmt.Errorf("the name servers give different answers for %s", c.Country))
		}
		row += "\t" + placeName(a.first())
	}
	printLine(table, "%s", row)
	return nil
}

// methods shows each profile's answer for clients on three continents.
func (t *tour) methods(context.Context) error {
	all := sampleClients()
	asked := []sampleClient{all[0], all[3], all[9], {Country: "office subnet", Net: netip.MustParsePrefix("203.0.113.0/24")}}
	table := tabwriter.NewWriter(t.out, 0, 8, 3, ' ', 0)
	header := "  name"
	for _, c := range asked {
		header += "\t" + c.Country
	}
	printLine(table, "%s", header)
	for _, name := range profileNames() {
		if err := t.method(table, name, asked); err != nil {
			return err
		}
	}
	return table.Flush()
}

// method writes the row of one profile.
func (t *tour) method(table io.Writer, name routing.ProfileName, asked []sampleClient) error {
	row := "  " + string(name)
	for _, c := range asked {
		a, err := t.sites[0].query(question{name: profileName(name), client: c.Net})
		if err != nil {
			return err
		}
		if len(a.Addrs) == 0 {
			t.fail(fmt.Errorf("%s returned no address for %s (rcode %d)", name, c.Country, a.Rcode))
		}
		row += "\t" + listAddrs(a.Addrs, placeName)
	}
	printLine(table, "%s", row)
	return nil
}

func listAddrs(addrs []netip.Addr, name func(netip.Addr) string) string {
	var out []string
	for _, a := range addrs {
		out = append(out, name(a))
	}
	return strings.Join(out, ", ")
}

// The weighted profile is sampled with sampledNetworks client networks. shareTolerance
// is the allowed deviation from each weight, a little over four standard deviations.
const (
	sampledNetworks = 2000
	shareTolerance  = 0.05
)

// shares queries the weighted profile from many client networks, and compares the
// distribution with the weights.
func (t *tour) shares(context.Context) error {
	got, err := countShares(t.sites)
	if errors.Is(err, errDiffer) {
		t.fail(err)
		return nil
	}
	if err != nil {
		return err
	}
	for i, weight := range []float64{0.5, 0.3, 0.2} {
		t.share(t.sites[i].Display, weight, float64(got[t.sites[i].Addr])/sampledNetworks)
	}
	return nil
}

// countShares counts the networks that get each address.
func countShares(servers []*site) (map[netip.Addr]int, error) {
	got := map[netip.Addr]int{}
	for i := range sampledNetworks {
		network := netip.PrefixFrom(netip.AddrFrom4([4]byte{byte(20 + i/256), byte(i), 7, 0}), 24)
		a, err := sameEverywhere(servers, question{name: profileName("weighted"), client: network})
		if err != nil {
			return nil, err
		}
		got[a]++
	}
	return got, nil
}

// share compares a measured share with its weight.
func (t *tour) share(location string, weight, share float64) {
	printLine(t.out, "  %-12s weight %2.0f of 100: got %4.1f %% of %d networks, on every name server", location, weight*100, share*100, sampledNetworks)
	if share < weight-shareTolerance || share > weight+shareTolerance {
		t.fail(fmt.Errorf("%s got %.1f %% of the networks, which does not match its weight", location, share*100))
	}
}

var errDiffer = errors.New("the name servers disagree")

// sameEverywhere returns the address in the answer, and fails unless all servers return
// the same one.
func sameEverywhere(servers []*site, q question) (netip.Addr, error) {
	var first netip.Addr
	for i, s := range servers {
		a, err := s.query(q)
		if err != nil {
			return first, err
		}
		if i == 0 {
			first = a.first()
		}
		if a.first() != first {
			return first, fmt.Errorf("%s for %s is %s on one server and %s on another: %w", q.name, q.client, placeName(first), placeName(a.first()), errDiffer)
		}
	}
	return first, nil
}
