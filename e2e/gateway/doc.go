// Package gateway tests the gateway with real clients and backends: protocols, listeners, pools,
// policies, certificates and overload.
package gateway
