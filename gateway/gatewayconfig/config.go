package gatewayconfig

import (
	"fmt"
	"reflect"
	"time"
)

// StatusPath is the reserved path at which a gateway reports its health.
const StatusPath = "/status-0123456789abcdef"

// Redirect configures the redirect from HTTP to HTTPS.
type Redirect struct {
	Enabled bool
	Port    int // the port that clients are sent to; if 0, the gateway derives it
}

// Limits holds the limits and timeouts for clients. A zero value selects the default.
type Limits struct {
	Connections    int           // open connections per listener, with keep-alive disabled above 90 %; default 16384
	HeaderBytes    int           // size of the request headers; default 64 KiB
	Streams        int           // concurrent streams per HTTP/2 connection; default 250
	Header         time.Duration // timeout for the TLS handshake and for the request headers; default 10 s
	Idle           time.Duration // how long an idle connection stays open; default 2 min
	Stall          time.Duration // how long a request body, response or tunnel write may make no progress; default 1 min
	BodyGrace      time.Duration // time before BodyRate is enforced; default 20 s
	BodyRate       int           // minimum bytes per second for a body with a declared length; default 500
	Relays         int           // concurrent relayed requests, including tunnels; default 4096
	Linger         time.Duration // how long Leave keeps relaying after the TTL has passed; default 5 s
	LateRequests   time.Duration // how much longer it may relay while clients still arrive; default 0
	KeepAliveGrace time.Duration // how long Shutdown waits for another request on any keep-alive connection; default 500 ms
	Reload         time.Duration // interval between checks of the certificate files; default 2 s
	LogRate        int           // access log lines per second above which the log is sampled; default 100
}

// Validate returns an error if a limit is negative.
func (l Limits) Validate() error {
	all := reflect.ValueOf(l)
	for i := range all.NumField() {
		if n := all.Field(i).Int(); n < 0 {
			return fmt.Errorf("gateway: limit %s is %d, but must be positive, or 0 for the default",
				all.Type().Field(i).Name, n)
		}
	}
	return nil
}

// WithDefaults returns the limits with every zero value replaced by its default.
func (l Limits) WithDefaults() Limits {
	all, defaults := reflect.ValueOf(&l).Elem(), reflect.ValueOf(Limits{
		Connections:    16384,
		HeaderBytes:    64 << 10,
		Streams:        250,
		Header:         10 * time.Second,
		Idle:           2 * time.Minute,
		Stall:          time.Minute,
		BodyGrace:      20 * time.Second,
		BodyRate:       500,
		Relays:         4096,
		Linger:         5 * time.Second,
		KeepAliveGrace: 500 * time.Millisecond,
		Reload:         2 * time.Second,
		LogRate:        100,
	})
	for i := range all.NumField() {
		if all.Field(i).IsZero() {
			all.Field(i).Set(defaults.Field(i))
		}
	}
	return l
}
