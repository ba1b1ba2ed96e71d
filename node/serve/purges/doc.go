// Package purges replicates cache purges, so that they reach gateways that were stopped or
// cut off.
//
// Each node has one record with the latest purges that it has accepted. When the list
// overflows, its oldest purge is widened to the whole cache, which covers those that were
// dropped. Gateways recognize purges by ID, so no clocks are compared.
package purges
