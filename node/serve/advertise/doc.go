// Package advertise determines the address and port that a gateway registers, either from
// the node file or from the status of a Kubernetes Service.
package advertise
