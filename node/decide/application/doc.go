// Package application finds out whether the applications behind the gateways work.
//
//	unusable backends ─┐                        ┌─ backends.go ─┐
//	                   ├─► the nodes' reports ─►┤               ├─► snapshot.Applications ─► Assessment
//	request results ───┘                        └─ requests.go ─┘
//
// Every node draws its own conclusions from the same reports, with the rules in package success. A
// gateway reports the results of a service only while some gateway has doubts about it, so healthy
// services add nothing to the reports.
package application
