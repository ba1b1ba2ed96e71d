// Package clientrules has the rules of an API that concern the exchange with the client: response headers,
// compression and the size of the request body.
//
// The gateway that the client is connected to applies them. They therefore also cover its own responses, and
// those that come from a cache or from another location.
package clientrules
