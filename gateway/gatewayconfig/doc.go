// Package gatewayconfig holds the gateway's settings that the configuration and the plan refer to. It is
// separate from package gateway, so that code which only reads settings does not depend on the server.
//
// It imports no other package of this module.
package gatewayconfig
