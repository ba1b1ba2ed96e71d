package geo

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"meridian/internal/text/textfile/table"
	"meridian/routing"
	"meridian/routing/geo/rtt"
)

// Sample is one measured round-trip time.
type Sample struct {
	Client   rtt.Scope // a network or a geographic code
	Location routing.LocationName
	Ms       float64
}

// ParseSamples parses latency samples and calls add for each. If it returns an error, the caller
// must discard the samples received so far.
//
// The format is that of ParseLatency, but rows may repeat and a client may be a single address.
// Every location must be in places, and no time may exceed rtt.MaxMs.
func ParseSamples(name string, data []byte, places routing.LocationNames, add func(Sample)) (warnings []string, err error) {
	p := latencyParser{name: name, places: places, isRow: isSampleRow, maxMs: rtt.MaxMs, knownOnly: true}
	err = p.parse(data, func(cell table.Cell, location routing.LocationName, ms float64) {
		client, err := ParseClient(cell.Text)
		if err != nil {
			p.errorAt(cell, "%v", err)
		}
		if len(p.errs) == 0 {
			add(Sample{client, location, ms})
		}
	})
	if err != nil {
		return nil, err
	}
	if len(p.mentions) == 0 {
		return nil, fmt.Errorf("%s: no samples found; each row must have client, location and ms, such as 198.51.100.7,westeurope,23.5", name)
	}
	for _, w := range p.warnings {
		warnings = append(warnings, fmt.Sprintf("%s:%d:%d: %s", name, w.Line, w.Column, w.Message))
	}
	return warnings, nil
}

// ParseClient reads an address, a network or a geographic code. An address, or a network
// smaller than a /24 (IPv6: /48), becomes the /24 or /48 that contains it.
func ParseClient(text string) (rtt.Scope, error) {
	if a, err := netip.ParseAddr(text); err == nil {
		return rtt.Scope{Network: rtt.Network(a)}, nil
	}
	if prefix, err := netip.ParsePrefix(text); err == nil {
		network := rtt.Network(prefix.Addr())
		// Convert the length of an IPv4-mapped prefix to an IPv4 length by subtracting 96.
		bits := prefix.Bits() - (prefix.Addr().BitLen() - network.Addr().BitLen())
		if bits >= 0 {
			return rtt.Scope{Network: netip.PrefixFrom(network.Addr(), min(bits, network.Bits())).Masked()}, nil
		}
	}
	code, err := routing.ParseGeoCode(strings.ToUpper(text))
	switch {
	case err == nil:
		return rtt.Scope{Area: rtt.Area{Code: code}}, nil
	case strings.EqualFold(text, "UK"): // keep ParseGeoCode's error, which tells the user to write GB instead of UK
		return rtt.Scope{}, err
	}
	return rtt.Scope{}, fmt.Errorf("client %.80q: must be an address (198.51.100.7), a network (198.51.100.0/24) or a geographic code (DE, US-WA)", text)
}

func isSampleRow(row table.Row) bool {
	_, err := ParseClient(row[0].Text)
	_, timed := table.ParseNumber(strings.TrimSpace(strings.TrimSuffix(row.At(2).Text, "ms")))
	return timed && err == nil
}

// unknownLocation reports a location that the service does not have.
func (p *latencyParser) unknownLocation(c table.Cell) {
	const most = 20
	ids := slices.Compact(slices.Sorted(maps.Values(p.places)))
	if len(ids) == 0 {
		p.errorAt(c, "location %.80q: the service has no locations", c.Text)
		return
	}
	var names []string
	for _, id := range ids[:min(len(ids), most)] {
		names = append(names, string(id))
	}
	if len(ids) > most {
		names = append(names, fmt.Sprintf("or %d others", len(ids)-most))
	}
	p.errorAt(c, "location %.80q: must be one of %s", c.Text, strings.Join(names, ", "))
}
