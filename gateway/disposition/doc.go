// Package disposition decides whether a gateway serves a request or a connection, relays it or
// refuses it. The decision is one ordered list, in rules.go, and the first rule that matches applies.
//
// The package is pure. Callers gather the Facts, and HTTP, TCP, UDP and request traces only execute
// the Decision. They must not compare a Reason with a constant: if they need to treat a rule
// differently, it gets a trait in the list.
//
// Some facts become known later, so a request can go through the list up to three times:
//
//  1. Decide, when it arrives.
//  2. Decision.Then, if steering does not admit it.
//  3. Decision.Then, if it finds no usable backend.
//
// If only one location of its profile is active, Decision.WithActivity follows the first step, and is
// repeated while the request is held.
//
// Which gateway receives a relayed request is up to package node/serve/relay.
package disposition
