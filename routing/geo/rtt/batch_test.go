package rtt

import (
	"math"
	"net/netip"
	"reflect"
	"testing"
)

func TestBatchIgnoresInvalidSamples(t *testing.T) {
	var b Batch
	valid := Scope{Network: testNetwork(1, 1)}
	ok := b.Add(Scope{}, "near", 10) && b.Add(Scope{Area: Area{Code: "nowhere"}}, "near", 10) && b.Add(valid, "", 10)
	for _, ms := range []float64{0, -1, math.NaN(), math.Inf(1), MaxMs + 1} {
		ok = ok && b.Add(valid, "near", ms)
	}
	ok = ok && b.AddResolver(netip.Prefix{}, valid.Network) && b.AddResolver(valid.Network, netip.MustParsePrefix("20.0.0.0/8"))
	if !ok || b.Len() != 0 {
		t.Errorf("got %t and %d records, want true and none", ok, b.Len())
	}
}

func TestPrefixesAreShortened(t *testing.T) {
	for given, want := range map[string]string{
		"192.0.2.77/32":         "192.0.2.0/24",
		"192.0.255.77/17":       "192.0.128.0/17",
		"::ffff:192.0.2.77/128": "192.0.2.0/24",
		"2001:db8:1:2::3/64":    "2001:db8:1::/48",
		"2001:db8:ffff::/33":    "2001:db8:8000::/33",
		"0.0.0.0/0":             "0.0.0.0/0",
		"::/0":                  "::/0",
	} {
		k := packPrefix(netip.MustParsePrefix(given))
		d := decoder{data: appendPrefix(nil, k)}
		if got := d.prefix().unpack().String(); got != want || d.finish() != nil {
			t.Errorf("%s: got %s (%v), want %s", given, got, d.err, want)
		}
	}
}

func TestBatchKeepsAnUnbiasedSelection(t *testing.T) {
	var b Batch
	const networks, samples = 100, 1000
	for n := range networks {
		for i := range samples {
			b.Add(Scope{Network: testNetwork(1, n)}, "near", float64(1+i))
		}
	}
	var quarters [4]int
	for _, r := range b.records {
		for _, v := range r.kept() {
			quarters[int(v.ms()-1)*4/samples]++
		}
	}
	for _, n := range quarters {
		if n < 340 || n > 460 || b.Len() != networks || b.records[0].count != samples {
			t.Fatalf("got %v samples by quarter in %d records, want about 400 each in %d", quarters, b.Len(), networks)
		}
	}
}

func TestFloodsLeaveRoomInABatch(t *testing.T) {
	var b Batch
	for i := range maxRecords {
		b.Add(Scope{Network: numberedIPv6(i % (1 << 16))}, "near", 10)
		b.AddResolver(numberedIPv6(i%(1<<16)), testNetwork(1, 1))
		b.AddResolver(testNetwork(1, 1), numberedIPv4(i))
	}
	if b.Len() > maxRecords/3 || !b.Add(Scope{Network: numberedIPv6(1 << 16)}, "near", 10) {
		t.Errorf("got %d records after the floods, want at most %d and room for another block", b.Len(), maxRecords/3)
	}
}

func TestFullBatch(t *testing.T) {
	var b Batch
	for i := 0; b.Add(Scope{Network: numberedIPv4(i)}, "near", 10); i++ {
		b.records[i].count = math.MaxUint32
	}
	data, _ := b.MarshalBinary()
	if b.Len() != maxRecords || len(data) > 7<<20 || !b.Add(Scope{Network: numberedIPv4(0)}, "near", 10) {
		t.Errorf("got %d records in %d bytes, want %d in at most 7 MiB and room for known clients", b.Len(), len(data), maxRecords)
	}
}

func exampleBatch() *Batch {
	var b Batch
	for i := range 20 {
		b.Add(Scope{Network: testNetwork(1, i%4)}, "near", float64(50+i))
		b.Add(Scope{Network: numberedIPv6(7)}, "second", 0.01)
		b.Add(Scope{Area: Area{Code: "AU-NSW"}}, "far", MaxMs)
		b.AddResolver(testNetwork(1, i%4), numberedIPv6(9))
	}
	return &b
}

func TestBatchEncoding(t *testing.T) {
	data, _ := exampleBatch().MarshalBinary()
	var got Batch
	if err := got.UnmarshalBinary(data); err != nil || !reflect.DeepEqual(&got, exampleBatch()) {
		t.Errorf("got %+v (%v), want %+v", got, err, exampleBatch())
	}
	for n := range data {
		if got.UnmarshalBinary(data[:n]) == nil {
			t.Errorf("got no error for the first %d of %d bytes", n, len(data))
		}
	}
}

func FuzzBatch(f *testing.F) {
	seed, _ := exampleBatch().MarshalBinary()
	f.Add(seed)
	f.Fuzz(func(t *testing.T, data []byte) {
		var b Batch
		if b.UnmarshalBinary(data) != nil {
			return
		}
		s := newTestService(t)
		s.estimator.Add(s.Conditions, &b)
		s.step(interval)
		reparse(t, s.table)
	})
}
