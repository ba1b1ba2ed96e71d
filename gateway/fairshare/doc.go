// Package fairshare keeps one service from using up a resource that all services of a gateway share.
//
// There is one rule, Service.Exceeds: once a resource is nearly used up, a service gets no
// more of it while it holds twice as much as is free. The largest holder therefore stops first, and
// each further one leaves a third of what it found. Network switches share their buffers in this way.
// HTTP requests may use some further connections and descriptors to be relayed; see Stretch.
//
// Checking and counting are separate atomic operations, so concurrent requests can exceed a share
// slightly. The owner of each resource enforces its hard limit.
package fairshare
