// Package readiness decides which nodes can serve correctly.
//
// Components list what this node lacks as Needs, and the node's report carries their keys.
// A gateway or name server that has an outdated plan or an unmet Need stands aside, but
// only for a node that is better equipped and can take its traffic (decide.go). A node
// that is already serving first gets time to catch up (history.go). Both files are pure.
//
// Each node decides for itself and reports the result. The others follow that report, and
// also check the node's plan, because it may not know that it is behind.
//
// The Tracker publishes the result as one State. The readiness path, the gateway, the name
// server, the DNS answers and the status all read it.
package readiness
