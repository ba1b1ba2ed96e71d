package main

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/maxmind/mmdbwriter"
	"github.com/maxmind/mmdbwriter/mmdbtype"

	"meridian/routing/geo/internal/compact"
)

func TestGenerateRegions(t *testing.T) {
	tree, err := mmdbwriter.New(mmdbwriter.Options{RecordSize: 24})
	if err != nil {
		t.Fatal(err)
	}
	seattle, boston := record{"US", "Washington", 47.6, -122.3}, record{"US", "Massachusetts", 42.36, -71.06}
	berlin := record{"DE", "Berlin", 52.5, 13.4}
	for _, n := range []struct { // later networks replace parts of earlier ones
		prefix string
		record
	}{
		{"11.0.0.0/16", seattle},
		{"11.0.16.0/24", boston},  // too small to be kept
		{"11.0.32.0/24", berlin},  // kept, because it is in another country
		{"11.0.48.64/26", berlin}, // the lesser part of a /24
		{"11.0.128.0/17", boston},
		{"12.0.0.0/16", record{"RU", "Primorye", 43.1, 131.9}},
		{"12.1.0.0/16", record{"ZZ", "", 1, 1}},
		{"2600::/32", boston},
		{"2600:0:100::/48", seattle}, // too small to be kept
		{"2620::/32", boston},
		{"2620:0:100::/48", seattle}, // kept, because it is a direct assignment
	} {
		_, network, _ := net.ParseCIDR(n.prefix)
		if err := tree.Insert(network, mmdbtype.Map{
			"country_code": mmdbtype.String(n.Country), "state1": mmdbtype.String(n.State),
			"latitude": mmdbtype.Float32(n.Latitude), "longitude": mmdbtype.Float32(n.Longitude),
		}); err != nil {
			t.Fatal(err)
		}
	}
	var database bytes.Buffer
	if _, err := tree.WriteTo(&database); err != nil {
		t.Fatal(err)
	}
	dir, s := t.TempDir(), regionSource()
	s.files = s.files[:1]
	if err := os.WriteFile(filepath.Join(dir, s.files[0].name), database.Bytes(), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := s.generate(dir); err == nil || !strings.Contains(err.Error(), "SHA-256") {
		t.Errorf("a file that is not the pinned one: got error %v, want one about its checksum", err)
	}

	s.files[0].sha256 = fmt.Sprintf("%x", sha256.Sum256(database.Bytes()))
	file, err := s.generate(dir)
	if err != nil {
		t.Fatal(err)
	}
	table, err := compact.Decode(file)
	if err != nil {
		t.Fatal(err)
	}
	type entry struct {
		Start uint64
		Area  compact.Area
	}
	areas := append([]compact.Area{{}}, table.Areas...)
	var got []entry
	for _, r := range slices.AppendSeq(slices.Collect(table.IPv4), table.IPv6) {
		got = append(got, entry{r.Start, areas[r.Area]})
	}
	at := func(address string) uint64 { return startOf(netip.PrefixFrom(netip.MustParseAddr(address), 0)) }
	wa, ma := compact.Area{Code: "US-WA", Point: compact.Point{4760, -12230}}, compact.Area{Code: "US-MA", Point: compact.Point{4236, -7106}}
	want := []entry{
		{at("11.0.0.0"), wa},
		{at("11.0.32.0"), compact.Area{Code: "DE"}},
		{at("11.0.33.0"), wa},
		{at("11.0.128.0"), ma},
		{Start: at("11.1.0.0")},
		{at("12.0.0.0"), compact.Area{Code: "RU", Point: compact.Point{4310, 13190}}},
		{Start: at("12.1.0.0")},
		{at("2600::"), ma},
		{Start: at("2600:1::")},
		{at("2620::"), ma},
		{at("2620:0:100::"), wa},
		{at("2620:0:101::"), ma},
		{Start: at("2620:1::")},
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("ranges (-want +got):\n%s", diff)
	}
}
