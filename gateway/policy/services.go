package policy

import (
	"context"
	"net/http"
	"net/url"
	"time"

	"meridian/gateway/mtls"
	"meridian/gateway/policy/cache"
	"meridian/gateway/policy/eventlog"
	"meridian/gateway/policy/jwt"
)

// Services are the facilities that policies share between requests. Unlike a Host, they
// are safe for concurrent use and remain usable after the request has ended.
type Services struct {
	// JWT verifies tokens, and holds the keys of identity providers.
	JWT *jwt.Verifier
	// Cache stores responses and values.
	Cache *cache.Cache

	Counters *Counters

	// Send sends a request with an absolute URL to a server other than the request's backend.
	// The address guard of the backends applies, and redirects are not followed. The caller
	// must close the body of the response.
	Send func(ctx context.Context, r *http.Request, o SendOptions) (*http.Response, error)
	// SendOneWay is like Send, but returns immediately and discards the response. The body
	// must be in memory and the timeout must be set. If too many requests are in flight, it
	// drops the request.
	SendOneWay func(r *http.Request, o SendOptions)
	// AccessTokens serves authentication-managed-identity. It may be nil.
	AccessTokens AccessTokens
	// LogEvent queues an event without waiting. It may be nil.
	LogEvent func(eventlog.Event)
	// simulated is set in an offline run, where external calls return immediately.
	simulated bool
}

// useOfflineServices gives the exchange new services that do not use the network.
func (x *Exchange) useOfflineServices(responses []SimulatedResponse) (servers *simulatedServers, closeAll func()) {
	s := &Services{Counters: NewCounters()}
	s.JWT, _ = jwt.New(jwt.Options{})       // it cannot fail without a Registerer
	s.Cache, _ = cache.New(cache.Options{}) // it cannot fail without a Registerer
	x.Services = s
	return simulateServers(s, responses), func() {
		s.Cache.Close()
		s.JWT.Close()
	}
}

// SendOptions are the options of Services.Send.
type SendOptions struct {
	Timeout     time.Duration     // for the response headers; if 0, the default of a backend applies
	Certificate *mtls.Certificate // client certificate to present; may be nil
	Proxy       *url.URL          // HTTP proxy; may be nil
}
