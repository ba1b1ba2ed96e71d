// Package harness holds the fixtures that several end-to-end suites use: nodes, clusters, networks,
// backends and clients. It builds on the processes and namespaces of hosttest, and reaches the
// product only through the binary and the admin API.
//
// A suite calls Main from its TestMain, and Parallel instead of t.Parallel. Code that only one suite
// uses belongs in that suite.
package harness
