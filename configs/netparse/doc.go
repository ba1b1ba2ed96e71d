// Package netparse parses the addresses, networks, host names and URLs in configuration files.
package netparse
