// Package serve is the stage that faces clients: the name server, the gateway with its certificates and relays,
// and the routes that BGP announces.
package serve
