// Package views builds the responses of the admin API that combine data from several
// components, such as the status, the health matrix and the lists of nodes, locations
// and profiles.
//
// It reads the active plan, the registry, the reports of other nodes and their probe
// results. It stores nothing except a cached summary of the learned latency table. The
// few requests that change something are passed on to the component that owns the
// state.
package views
