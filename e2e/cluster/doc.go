// Package cluster tests how real nodes keep and share their state: plans, overrides, scaling,
// restarts, partitions and damaged disks.
package cluster
