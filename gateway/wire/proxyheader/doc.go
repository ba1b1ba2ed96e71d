// Package proxyheader reads the PROXY protocol header (version 1 or 2) with which a load
// balancer passes on the address of its client. The HTTP gateway and the TCP listeners
// both use it.
//
// Read consumes exactly the bytes of the header. The caller can therefore continue to use
// the socket itself, without a buffer or a wrapper, and can poll or splice it.
package proxyheader
