// Package base is the first stage of a node. It has what does not depend on a plan: the lifecycle, the data
// directory, the replicated tables, the members of the cluster and their clocks.
package base
