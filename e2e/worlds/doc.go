// Package worlds runs the generated worlds of internal/testing/world with real processes, and
// judges them by that package's four laws.
//
// Each world gets its own cluster from `meridian init`, in network namespaces without a route out:
//
//	internet: clients, root name server, resolver, ACME server
//	 ├── edge: 1:1 NAT, application, resolver ──┐
//	 │    └── node                              ├── private peering
//	 └── edge … ────────────────────────────────┘
//
// network_test.go builds the namespaces, cluster_test.go starts the programs in them, and
// faults_test.go breaks them. run_test.go goes through the phases and fills the record.
//
// Clients resolve the name for every request. A client with a cache gets the same answers at most
// one TTL later, so the time limits leave out the TTL, and no phase has to wait for it.
package worlds
