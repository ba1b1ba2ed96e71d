// Package overrides accepts operators' orders: which locations, profiles,
// endpoints and backends are in service, whatever the plan says.
//
//	Switch ─► safety rules ─► disk ─► signed record ─► published here ─► delivered to all nodes
//
// An order is accepted as a whole or refused with the safety rule that it
// breaks; --bypass names the rules that an operator overrides.
package overrides
