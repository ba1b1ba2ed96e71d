// Package nodetest provides fixtures for the tests of the packages under node: a
// standalone node's support objects, and plans compiled from YAML. Nothing in it
// opens a socket, and all of it works inside a clocktest.Bubble.
package nodetest
