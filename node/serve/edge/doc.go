// Package edge runs the sockets of a node's gateway: the HTTP listeners of the node file,
// and the TCP and UDP listeners of the plan. recycle.go decides when open connections have to
// follow a change in DNS. Package relay decides which gateway serves a request, and package apiproxy
// serves it with the APIs, policies and backends of the plan.
//
// A node calls New, OpenGateway and Serve, in that order.
package edge
