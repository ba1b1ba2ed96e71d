// Package primary decides which node commits plans, and which version the next plan gets. It
// neither writes to disk nor calls other nodes.
//
// The primary is the node that wrote the newest head. Until there is a head, the service document
// and the registered nodes decide. Sequence numbers double as SOA serials, so each promoted node
// takes them from a separate range (serial.go).
package primary
