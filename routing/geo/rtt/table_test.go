package rtt

import (
	"net/netip"
	"reflect"
	"slices"
	"testing"
	"time"

	"meridian/routing"
)

// exampleEntries are in the order of Table.All.
func exampleEntries() []Entry {
	prefer := func(names ...routing.LocationName) []routing.LocationName { return names }
	times := []Estimate{
		{Location: "near", Ms: 12.34, LowMs: 11.5, Samples: 100_000, Networks: 1, Updated: time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)},
		{Location: "far", Ms: 250, Samples: 1},
	}
	return []Entry{
		{Scope: Scope{Area: Area{Code: "DE"}}, Kind: KindArea, Prefer: prefer("third")},
		{Scope: Scope{Area: testArea()}, Kind: KindArea, Prefer: prefer("second"), Explore: "far"},
		{Scope: Scope{Area: Area{Code: "GEO-EU"}}, Prefer: prefer("near")},
		{Scope: Scope{Network: netip.MustParsePrefix("20.1.0.0/16"), Area: testArea()}, Kind: KindBlock, Prefer: prefer("far", "second"), Explore: "third"},
		{Scope: Scope{Network: testNetwork(1, 1)}, Times: times, Traffic: 0.1, Resolvers: []netip.Prefix{numberedIPv6(1)}},
		{Scope: Scope{Network: testNetwork(1, 2)}, Prefer: prefer("third"), Waiting: true},
		{Scope: Scope{Network: numberedIPv6(1)}, Kind: KindResolver, Prefer: prefer("far"), Explore: "near"},
	}
}

func TestRoute(t *testing.T) {
	type names = [MaxPreferred]routing.LocationName
	table := NewTable(exampleEntries())
	for _, c := range []struct {
		network netip.Prefix
		area    Area
		want    Route
	}{
		{testNetwork(1, 1), testArea(), Route{Prefer: names{"far", "second", "near"}}},
		{testNetwork(1, 2), testArea(), Route{Prefer: names{"third"}}},
		{testNetwork(1, 3), testArea(), Route{names{"far", "second", "near"}, "third"}},
		{testNetwork(1, 3), Area{Code: "FR"}, Route{Prefer: names{"near"}}},
		{testNetwork(1, 3), Area{}, Route{}},
		{netip.Prefix{}, testArea(), Route{names{"second", "near"}, "far"}},
		{netip.Prefix{}, Area{Code: "DE"}, Route{Prefer: names{"third", "near"}}},
		{netip.Prefix{}, Area{Code: "DE", Cell: 1}, Route{Prefer: names{"near"}}},
		{netip.MustParsePrefix("2a00:0:1:5::/64"), Area{Code: "US-CA"}, Route{names{"far"}, "near"}},
	} {
		if got := table.Route(c.network, c.area); got != c.want {
			t.Errorf("%s in %v: got %v, want %v", c.network, c.area, got, c.want)
		}
		if n := testing.AllocsPerRun(10, func() { table.Route(c.network, c.area) }); n != 0 {
			t.Errorf("%s in %v: got %v allocations, want none", c.network, c.area, n)
		}
		if got := (*Table)(nil).Route(c.network, c.area); got != (Route{}) {
			t.Errorf("got %v from a nil table, want no route", got)
		}
	}
}

func TestSameRoutesAndBoundaries(t *testing.T) {
	table := NewTable(exampleEntries())
	for name, c := range map[string]struct {
		change func([]Entry) []Entry
		same   bool
	}{
		"other times":                    {func(e []Entry) []Entry { e[0].Times, e[4].Times = e[4].Times, nil; return e }, true},
		"another preference":             {func(e []Entry) []Entry { e[3].Prefer[0] = "near"; return e }, false},
		"another exploration":            {func(e []Entry) []Entry { e[6].Explore = ""; return e }, false},
		"no longer waiting":              {func(e []Entry) []Entry { e[5].Waiting = false; return e }, false},
		"the last entry is missing":      {func(e []Entry) []Entry { return e[:6] }, false},
		"a network explores with others": {func(e []Entry) []Entry { return slices.Delete(e, 4, 5) }, false},
	} {
		if other := NewTable(c.change(exampleEntries())); table.SameRoutes(other) != c.same || other.SameRoutes(table) != c.same {
			t.Errorf("%s: got %t, want %t", name, !c.same, c.same)
		}
	}
	want := []netip.Prefix{netip.MustParsePrefix("20.1.0.0/16"), testNetwork(1, 1), testNetwork(1, 2), numberedIPv6(1)}
	if got := slices.Collect(table.Boundaries()); !slices.Equal(got, want) {
		t.Errorf("got the boundaries %v, want %v", got, want)
	}
	if got := slices.Collect(NewTable(exampleEntries()[4:5]).Boundaries()); len(got) > 0 {
		t.Errorf("got the boundaries %v for a table with only times, want none", got)
	}
}

func TestTableEncoding(t *testing.T) {
	entries := exampleEntries()
	slices.Reverse(entries)
	table := NewTable(entries)
	if got := slices.Collect(reparse(t, table).All()); !reflect.DeepEqual(got, exampleEntries()) {
		t.Errorf("got %+v, want %+v", got, exampleEntries())
	}
	if got := reparse(t, nil).Len(); got != 0 {
		t.Errorf("got %d entries from a nil table, want none", got)
	}
	data, _ := table.MarshalBinary()
	invalid := [][]byte{append(slices.Clone(data), 0), slices.Concat(data[:4], []byte{formatVersion + 1}, data[5:])}
	for n := range data {
		invalid = append(invalid, data[:n])
	}
	for _, data := range invalid {
		if _, err := ParseTable(data); err == nil {
			t.Errorf("got no error for %q", data)
		}
	}
}

func FuzzParseTable(f *testing.F) {
	seed, _ := NewTable(exampleEntries()).MarshalBinary()
	f.Add(seed)
	f.Fuzz(func(t *testing.T, data []byte) {
		table, err := ParseTable(data)
		if err != nil {
			return
		}
		if !table.SameRoutes(NewTable(slices.Collect(table.All()))) {
			t.Error("got other routes from a copy of the entries")
		}
		s := newTestService(t)
		e := NewEstimator(table)
		e.Add(s.Conditions, exampleBatch())
		reparse(t, e.Step(s.Conditions))
	})
}
