// Package hosttest gives end-to-end tests real processes, network namespaces, packet filters,
// delayed links, and DNS and ACME servers on Linux. Everything that it creates for a test is
// removed when the test ends.
package hosttest
