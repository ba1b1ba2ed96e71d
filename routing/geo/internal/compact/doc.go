// Package compact is the file format of the client location table that is
// built into the program.
//
// A file consists of:
//
//	a magic line
//	a line of JSON: the Header, with source, licence and counts
//	a line of JSON: the list of areas
//	the size of the IPv4 section in bytes, as a varint
//	the IPv4 ranges, then the IPv6 ranges
//	a CRC-32 of all the above
//
// A range is stored as its distance from the previous range and the number of
// its area. The file is not compressed, because every node reads it at startup:
// ranges are decoded in place, without allocating memory for them.
//
// The package imports no other package of this module.
package compact
