// Package client calls the admin API of one of several nodes.
//
// A Client has a list of servers and uses the one that connected last,
// initially the first. It tries the next when no connection is established
// within a second, or the server hangs. Only a GET is ever sent to two servers.
// Error answers are *api.Fault, no answer at all is a *ConnectError or, if an
// order was sent, an *UnknownError. The package shares admin/api with the
// server, and does not import the server.
package client
