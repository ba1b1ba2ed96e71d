// Package inspection provides the admin API's view of all gateways: the state of backends,
// circuit breakers and listeners, request traces, cache purges, and whether a disabled
// location is safe to stop. It also works on nodes without a gateway.
package inspection
