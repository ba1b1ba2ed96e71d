// Package load measures the load on the gateways of each location. Autoscale rules and
// drill prechecks use these figures.
//
//	machine, cgroup, gateway ─► each node's report, every second ─► time series per location ─► Samples
//	                                                             └► traffic of the last hour ─► Traffic
//	Prometheus server ─► Prometheus.Query
//
// Every node builds the same time series, so that any node can take over autoscaling.
// As in package autoscale, a grain is the sampling interval of a series, and a cell
// holds the values of one grain.
package load
