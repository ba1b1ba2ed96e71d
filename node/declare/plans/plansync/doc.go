// Package plansync copies plans between nodes: the newest head without waiting for gossip
// (sync.go), a document by its hash (fetch.go), and the superseded plans that other nodes
// report (collect.go). It never applies a plan, so it does not need the load lock.
package plansync
