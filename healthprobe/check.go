package healthprobe

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"golang.org/x/net/http/httpguts"

	"meridian/internal/backoff"
)

// Limits of a check. They match Azure's, except that shorter intervals and timeouts are
// allowed.
const (
	MaxHeaders   = 8
	MaxRanges    = 8
	MaxTolerated = 9
	MaxRise      = 10
	MinInterval  = time.Second
	MaxInterval  = 10 * time.Minute
	MinTimeout   = 100 * time.Millisecond

	MinFastInterval = 100 * time.Millisecond

	maxPath       = 2048 // bytes
	maxService    = 512  // bytes
	maxHeaderSize = 4096 // bytes of one value
)

// Check configures how a target is probed and how the results determine its health. The
// zero values of Rise, Ranges and HoldDown select their defaults.
type Check struct {
	Protocol   Protocol
	Port       uint16
	Path       string        // HTTP(S): absolute, with query; empty for other protocols
	Host       string        // HTTP(S) and gRPC: Host header, "name" or "name:port"; defaults to the target's name
	Headers    []Header      // HTTP(S) and gRPC: at most 8, never Host
	Ranges     []StatusRange // HTTP(S) statuses that count as success; defaults to 200 only
	Body       BodyMatch     // HTTP(S): conditions for the response body
	Service    string        // gRPC: service to check; empty for the server as a whole
	Interval   time.Duration // 1s .. 10m, between the starts of two probes
	Timeout    time.Duration // 100ms .. Interval, for the whole probe
	Tolerated  int           // consecutive failures tolerated before the target is down, 0 to 9
	Rise       int           // consecutive successes before the target is up, 1 to 10; default 1
	Failback   Failback
	HoldDown   HoldDown
	Verify     Verify
	ServerName string // TLS: SNI and certificate name; defaults to the Host header, then the target's name
	Initial    Initial
	Gateway    bool // the target is one of our gateways: if it reports that it is disabled, it counts as up

	// FastInterval is the time between probes while a failure is suspected but not yet
	// confirmed, from MinFastInterval to Interval. Zero keeps all probes on the schedule.
	FastInterval time.Duration
}

// Header is a request header.
type Header struct{ Name, Value string }

// StatusRange is an inclusive range of HTTP statuses.
type StatusRange struct{ Min, Max int }

// Validate reports everything wrong with c, joined.
func (c Check) Validate() error {
	errs := []error{
		c.Protocol.validate(),
		c.validateTiming(),
		between("toleratedNumberOfFailures", c.Tolerated, 0, MaxTolerated),
		between("rise", c.Rise, 0, MaxRise),
		oneOf("failback", c.Failback, FailbackManual, "auto or manual"),
		oneOf("initial", c.Initial, InitialWait, "serve or wait"),
		c.HoldDown.validate(),
	}
	if c.Port == 0 {
		errs = append(errs, errors.New("port 0: must be between 1 and 65535"))
	}
	if c.Service != "" && !c.Protocol.IsGRPC() {
		errs = append(errs, fmt.Errorf("gRPC service %.80q: requires protocol GRPC or GRPCS", c.Service))
	}
	if c.Body.isSet() && !c.Protocol.IsHTTP() {
		errs = append(errs, errors.New("matching the response body requires protocol HTTP or HTTPS"))
	}
	switch {
	case c.Protocol == TCP:
		return errors.Join(append(errs, c.validateTCP())...)
	case c.Protocol.IsGRPC():
		errs = append(errs, c.validateGRPC())
	default:
		errs = append(errs, c.validatePath(), c.Body.validate(), validateEach("status ranges", c.Ranges, MaxRanges))
	}
	return errors.Join(append(errs, c.validateNames(), validateEach("custom headers", c.Headers, MaxHeaders))...)
}

func between(name string, got, low, high int) error {
	if got < low || got > high {
		return fmt.Errorf("%s %d: must be between %d and %d", name, got, low, high)
	}
	return nil
}

// oneOf checks a setting with a few values, the last of which is last.
func oneOf[T ~uint8](name string, got, last T, want string) error {
	if got > last {
		return fmt.Errorf("%s %d: must be %s", name, uint8(got), want)
	}
	return nil
}

func (c Check) validateTiming() error {
	if c.Interval < MinInterval || c.Interval > MaxInterval {
		return fmt.Errorf("interval %v: must be between %v and %v", c.Interval, MinInterval, MaxInterval)
	}
	if c.Timeout < MinTimeout || c.Timeout > c.Interval {
		return fmt.Errorf("timeout %v: must be between %v and the interval (%v)", c.Timeout, MinTimeout, c.Interval)
	}
	if c.FastInterval != 0 && (c.FastInterval < MinFastInterval || c.FastInterval > c.Interval) {
		return fmt.Errorf("fast interval %v: must be between %v and the interval (%v)", c.FastInterval, MinFastInterval, c.Interval)
	}
	return nil
}

func (c Check) validateTCP() error {
	if c.Path != "" || c.Host != "" || len(c.Headers) > 0 || len(c.Ranges) > 0 {
		return fmt.Errorf("a TCP check cannot have HTTP settings, but has path %q, host %q, %d headers and %d status ranges",
			c.Path, c.Host, len(c.Headers), len(c.Ranges))
	}
	return nil
}

func (c Check) validateGRPC() error {
	if c.Path != "" || len(c.Ranges) > 0 {
		return fmt.Errorf("a gRPC check cannot have a path or status ranges, but has path %q and %d status ranges", c.Path, len(c.Ranges))
	}
	if len(c.Service) > maxService {
		return fmt.Errorf("gRPC service is %d bytes long; the limit is %d", len(c.Service), maxService)
	}
	return nil
}

func (c Check) validatePath() error {
	if !strings.HasPrefix(c.Path, "/") || strings.HasPrefix(c.Path, "//") {
		return fmt.Errorf("path %.80q: must begin with exactly one slash", c.Path)
	}
	if len(c.Path) > maxPath {
		return fmt.Errorf("path is %d bytes long; the limit is %d", len(c.Path), maxPath)
	}
	if strings.ContainsAny(c.Path, " #") {
		return fmt.Errorf("path %.80q: must not contain a space or a fragment", c.Path)
	}
	if _, err := url.ParseRequestURI(c.Path); err != nil {
		return fmt.Errorf("path %.80q: must be a valid URL path, with special characters percent-encoded", c.Path)
	}
	return nil
}

// validateEach validates the length of a list and each of its entries.
func validateEach[T interface{ validate() error }](what string, list []T, most int) error {
	if len(list) > most {
		return fmt.Errorf("%d %s: at most %d are allowed", len(list), what, most)
	}
	for _, entry := range list {
		if err := entry.validate(); err != nil {
			return err
		}
	}
	return nil
}

func (h Header) validate() error {
	switch strings.ToLower(h.Name) {
	case "host", "connection", "content-length", "transfer-encoding", "upgrade", "te", "trailer":
		return fmt.Errorf("custom header %q: connection and framing headers cannot be set, and Host has a separate setting", h.Name)
	}
	if !httpguts.ValidHeaderFieldName(h.Name) {
		return fmt.Errorf("custom header name %.80q: must be a valid HTTP token (RFC 9110 §5.6.2)", h.Name)
	}
	if len(h.Value) > maxHeaderSize || !httpguts.ValidHeaderFieldValue(h.Value) {
		return fmt.Errorf("custom header %q: value %.80q must be a single line of at most %d printable bytes", h.Name, h.Value, maxHeaderSize)
	}
	return nil
}

func (r StatusRange) validate() error {
	if r.Min < 100 || r.Max > 999 || r.Min > r.Max {
		return fmt.Errorf("status range %d-%d: must be within 100 to 999, and min must not exceed max", r.Min, r.Max)
	}
	return nil
}

func (c Check) validateNames() error {
	if err := oneOf("verify", c.Verify, VerifyNone, "full, chain or none"); err != nil {
		return err
	}
	if c.Host != "" && !httpguts.ValidHostHeader(c.Host) || strings.ContainsAny(c.Host, "*/ ") || len(c.Host) > maxHostName+6 {
		return fmt.Errorf("host header %.80q: must be a host name with an optional port", c.Host)
	}
	if len(c.ServerName) > maxHostName || strings.ContainsAny(c.ServerName, "*/: ") {
		return fmt.Errorf("server name %.80q: must be a host name", c.ServerName)
	}
	return nil
}

// header returns the headers of the check, which replace those of the prober.
func (c Check) header() http.Header {
	out := make(http.Header)
	if c.Gateway {
		out.Set(headerProbe, "1")
	}
	for _, h := range c.Headers {
		out.Add(h.Name, h.Value)
	}
	return out
}

// NoticesBackup reports whether the check fails if BGP routes it to the backup of a gateway.
func (c Check) NoticesBackup() bool { return c.Gateway && c.Protocol.IsHTTP() }

// accepts reports whether status counts as success.
func (c Check) accepts(status int) bool {
	if len(c.Ranges) == 0 {
		return status == 200
	}
	return slices.ContainsFunc(c.Ranges, func(r StatusRange) bool { return r.Min <= status && status <= r.Max })
}

// rise is the number of successes in a row that mean up.
func (c Check) rise() int { return max(c.Rise, 1) }

// fingerprint is equal for equal checks.
func (c Check) fingerprint() string { return fmt.Sprintf("%+v", c) }

// Protocol is how a target is probed.
type Protocol uint8

// The protocols of Traffic Manager's monitors, and the gRPC health checking protocol.
const (
	HTTP Protocol = iota
	HTTPS
	TCP
	GRPC  // over HTTP/2 without TLS
	GRPCS // over TLS
)

// ParseProtocol reads a protocol's name, in upper case as Azure has it.
func ParseProtocol(s string) (Protocol, error) {
	for _, p := range []Protocol{HTTP, HTTPS, TCP, GRPC, GRPCS} {
		if s == p.String() {
			return p, nil
		}
	}
	return 0, fmt.Errorf("protocol %q: must be HTTP, HTTPS, TCP, GRPC or GRPCS", s)
}

// String returns the protocol's name.
func (p Protocol) String() string {
	switch p {
	case HTTP:
		return "HTTP"
	case HTTPS:
		return "HTTPS"
	case TCP:
		return "TCP"
	case GRPC:
		return "GRPC"
	case GRPCS:
		return "GRPCS"
	default:
		return fmt.Sprintf("Protocol(%d)", uint8(p))
	}
}

// IsHTTP reports whether p is HTTP or HTTPS.
func (p Protocol) IsHTTP() bool { return p == HTTP || p == HTTPS }

// IsGRPC reports whether p is GRPC or GRPCS.
func (p Protocol) IsGRPC() bool { return p == GRPC || p == GRPCS }

// UsesTLS reports whether p is HTTPS or GRPCS.
func (p Protocol) UsesTLS() bool { return p == HTTPS || p == GRPCS }

// MarshalText implements encoding.TextMarshaler.
func (p Protocol) MarshalText() ([]byte, error) { return []byte(p.String()), nil }

func (p Protocol) validate() error {
	_, err := ParseProtocol(p.String())
	return err
}

// defaultPort is the port a Host header leaves out.
func (p Protocol) defaultPort() uint16 {
	if p.UsesTLS() {
		return 443
	}
	return 80
}

// Failback determines how a target that is down returns to service.
type Failback uint8

// The failback modes.
const (
	FailbackAuto   Failback = iota // by successful probes
	FailbackManual                 // by an operator's Release
)

// Initial is the state of a target before its health is known.
type Initial uint8

// The initial states.
const (
	InitialServe Initial = iota // Unchecked, which serves (Azure)
	InitialWait                 // Down until the first success
)

// Verify is the level of certificate verification.
type Verify uint8

// Azure checks nothing; Meridian checks everything by default.
const (
	VerifyFull  Verify = iota // chain, validity and name
	VerifyChain               // chain and validity, any name
	VerifyNone                // nothing
)

// HoldDown damps a flapping target:
//
//   - A target that goes down within Memory of its last recovery has flapped, and
//     its level rises by one. After it has been up for longer than Memory, the
//     level resets to 0.
//   - A clean shutdown, the time before a target is first up, and an outage that
//     the other observers did not see are ignored.
//   - At level 0 there is no hold-down: `rise` successes bring a target back.
//   - At level k > 0, its probes must also succeed without interruption for
//     Start × 2^(k-1), capped at Most.
//
// Because any failure restarts the wait, a target whose probes alternate comes back
// once and then stays down until it is stable. The zero HoldDown selects the defaults.
type HoldDown struct {
	Start  time.Duration // 1s .. 1h; default 30s
	Most   time.Duration // Start .. 24h; default 10m
	Memory time.Duration // 1s .. 24h; default 10m
	Off    bool          // no hold-down at any level
}

func (h HoldDown) orDefaults() HoldDown {
	h.Start = cmp.Or(h.Start, 30*time.Second)
	h.Most = cmp.Or(h.Most, max(10*time.Minute, h.Start))
	h.Memory = cmp.Or(h.Memory, 10*time.Minute)
	return h
}

func (h HoldDown) validate() error {
	h = h.orDefaults()
	if h.Start < time.Second || h.Start > time.Hour {
		return fmt.Errorf("hold-down start %v: must be between 1s and 1h", h.Start)
	}
	if h.Most < h.Start || h.Most > 24*time.Hour {
		return fmt.Errorf("hold-down maximum %v: must be between the start value (%v) and 24h", h.Most, h.Start)
	}
	if h.Memory < time.Second || h.Memory > 24*time.Hour {
		return fmt.Errorf("hold-down memory %v: must be between 1s and 24h", h.Memory)
	}
	return nil
}

// maxLevel limits the level; the hold-down reaches its maximum long before.
const maxLevel = 20

// quiet returns how long probes must succeed without interruption at a level.
func (h HoldDown) quiet(level int) time.Duration {
	h = h.orDefaults()
	if level <= 0 || h.Off {
		return 0
	}
	return backoff.Delay(h.Start, h.Most, level-1)
}

// next is the level of a target that goes down at now. wentUp is when it last
// came back from down; zero if it never did.
func (h HoldDown) next(level int, wentUp, now time.Time) int {
	if wentUp.IsZero() || now.Sub(wentUp) > h.orDefaults().Memory {
		return 0
	}
	return min(level+1, maxLevel)
}
