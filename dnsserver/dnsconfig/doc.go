// Package dnsconfig holds the zones and limits that the configuration gives to the name server. It is
// separate from package dnsserver, so that code which only reads them does not depend on the server.
package dnsconfig
