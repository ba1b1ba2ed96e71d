// Package peerlink connects a gateway to the relay listeners of other nodes. It ejects a node whose
// connections fail, pings nodes to find those that are silent, and closes the connections to dead ones.
// The caller chooses the node, and decides what to send.
package peerlink
