// Package roster applies the node registry to the rest of a node, and handles this
// node's joining and leaving.
//
// When the registry changes, the roster tells the publisher which locations vote on
// health and which nodes are leaving or have crashed, the plan compiler which gateways
// exist, and the gateway which nodes it can relay to.
//
// A node that shuts down first withdraws itself from DNS, then drains its gateway, and
// leaves gossip last, so that no client is sent to a closed port.
package roster
