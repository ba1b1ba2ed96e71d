package rtt

import (
	"math"
	"net/netip"

	"meridian/routing"
)

// Prefix lengths of a client network. Nothing more precise is ever stored.
const (
	NetworkBitsIPv4 = 24
	NetworkBitsIPv6 = 48
)

// Network returns the /24 or /48 that contains an address, or the zero prefix if
// the address is not valid.
func Network(a netip.Addr) netip.Prefix {
	a = a.Unmap().WithZone("")
	bits := NetworkBitsIPv6
	if a.Is4() {
		bits = NetworkBitsIPv4
	}
	network, _ := a.Prefix(bits) // the length is valid for the family
	return network
}

// Cell identifies a cell of a latitude/longitude grid, which is used to group nearby clients. Zero
// means that the position is unknown.
type Cell uint16

// cellDegrees is the width and height of a Cell.
const cellDegrees = 3

// CellAt returns the cell that contains a point.
func CellAt(latitude, longitude float64) Cell {
	const rows, columns = 180 / cellDegrees, 360 / cellDegrees
	row := min(max(math.Floor((latitude+90)/cellDegrees), 0), rows-1)
	column := min(max(math.Floor((longitude+180)/cellDegrees), 0), columns-1)
	return Cell(1 + row*columns + column)
}

// Area identifies clients by geographic code and grid cell. Cell is zero if their coordinates are
// unknown. The zero Area means that nothing is known about their position.
type Area struct {
	Code routing.GeoCode
	Cell Cell
}

// Scope selects clients by network, by area or by both. If both fields are set, a client must match
// both.
type Scope struct {
	Network netip.Prefix
	Area    Area
}
