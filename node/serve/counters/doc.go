// Package counters shares the counters of policies between gateways. Rate limits are
// exchanged within a location. Quotas are saved, and exchanged between all locations.
//
// A gateway sends its quota usage to every peer five times a second, and does not repeat
// them. Every few seconds it also sends each peer all changes that the peer has not
// acknowledged, including those of other gateways. This repairs lost messages, and passes on
// the usage of a gateway that has failed or cannot reach everyone. After a start, it asks
// each peer once for all counters. Nothing is sent or saved while no counter changes.
package counters
