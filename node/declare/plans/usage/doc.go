// Package usage tracks which APIs, listeners and DNS names receive traffic, so that a
// plan that removes them by accident can be held.
//
// The DNS server and the gateway only set flags. A Tracker collects these every few
// seconds and remembers when each was last set. It saves the ages to disk, so they
// survive a restart and the time that a node is stopped does not count. Before the
// primary commits a plan that removes something, Check calls every node.
package usage
