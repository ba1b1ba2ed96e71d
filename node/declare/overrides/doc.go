// Package overrides manages the settings that operators apply on top of the plan, such
// as disabling a location, endpoint or backend, pausing automatic failover, stopping
// automatic steering, or activating a location.
//
//	Switch ─► safety checks ─► save to disk ─► sign ─► apply on this node ─► deliver to all nodes
//
// Any node accepts overrides. A request is either accepted as a whole or rejected with
// the name of the safety check that it fails. Operators skip a check with --bypass.
// Package cluster/intent defines how overrides from different nodes are merged.
package overrides
