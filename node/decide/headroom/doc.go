// Package headroom predicts the load of each location after a change or the loss of a region.
//
//	arrivals ─► demand by home (meter.go) ─► peaks of the last day (peaks.go)
//	demand + hypothetical snapshot ─► model.go ─► status (losses.go), simulate and drills (predict.go)
//
// A client's home is the location that it uses when all are in service. A peak holds the demand
// of all homes at one moment, so clients that have failed over are never counted twice.
//
// The owner of steering measures the demand and assesses the losses. The other nodes fetch its
// results, and exchange peaks with it. Every node saves the peaks, so any node can take over.
// Nothing runs unless a location has a unitCapacity.
package headroom
