// Package roster puts the registry of nodes into service, and takes this node
// into it and out of it.
//
//	registry ─┬─► current.Publisher: which locations vote, which nodes are leaving
//	          ├─► plans: whose gateways are answered
//	          └─► edge: to which nodes requests can be relayed
//
// A node that stops leaves the answers first, then drains its gateway, and
// leaves gossip last, so that no client is sent to a closed port.
package roster
