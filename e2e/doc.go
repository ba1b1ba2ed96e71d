// Package e2e tests the main jobs with real processes: delegating a zone, disabling and enabling
// regions, running drills, and serving as a provider for ExternalDNS. The packages below it test the
// other subjects, and README.md lists them.
//
// These suites use the binary and the client of the admin API, so that they test only what is
// visible from outside.
//
//	documents ─► meridian serve ─► dig, kdig, unbound, named, raw sockets ─► tshark
//	                  ▲                                                  └─► expectations
//	     faults: kill, stop, full disk, broken files, dead targets
package e2e
