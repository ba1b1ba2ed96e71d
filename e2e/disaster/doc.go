// Package disaster injects faults into clusters that run the files of `meridian init`, and
// judges the outcome by what clients see. README.md has the method and the results.
//
// Each row in rows_test.go gets its own cluster, in network namespaces without a route out:
//
//	internet: clients, resolvers, root name server, ACME server
//	 ├── region: router and application
//	 │    ├── node
//	 │    └── node
//	 └── region …
//
// Clients and DNS watchers only record samples. The trial injects the fault, repairs it,
// and then computes every figure from the samples.
//
// The rows in steeringrows_test.go need more traffic, which the clients in load_test.go send.
// The rows in singleactive_test.go are judged by the logs of the applications instead.
// Those in databaserows_test.go add PostgreSQL.
// The rows in realrows_test.go use unmodified libraries and browsers, which realclients_test.go starts.
// The rows in bgprows_test.go add BIRD routers, which move addresses between regions.
// With -sample, only the rows that selection_test.go chooses are run.
// With -peers, comparison_test.go runs the faults of the steering rows against gdnsd and HAProxy,
// and deployrows_test.go runs bad deploys against HAProxy and nginx. Both also run Meridian.
//
// The rows in which Patroni promotes the database run only with -patroni, which CI does not set:
//
//	apt-get install --no-install-recommends patroni python3-etcd etcd-server
//	make disaster TESTFLAGS='-patroni -run TestDisaster/active/patroni'
package disaster
