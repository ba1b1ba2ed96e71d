package healthprobe

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"time"

	"meridian/internal/await"
	"meridian/routing"
)

// Limits of references.
const (
	MaxReferences    = 16
	referenceTimeout = 2 * time.Second
	maxReply         = 512 // bytes read of a reference's reply
)

// ReferenceProber checks whether a reference can be reached.
type ReferenceProber interface {
	// Reach returns nil if the reference answered anything at all.
	Reach(ctx context.Context, reference string) error
}

// NetReferenceProber probes over the network. Port 53 gets a DNS question (NS
// of the root) over UDP and TCP at once; any other port a TCP connection. Every
// answer counts: a refused connection, a reset, a DNS error.
type NetReferenceProber struct {
	Dialer   Dialer   // nil: a net.Dialer
	Resolver Resolver // for references that are names; nil: addresses only
}

// ValidateReference reports whether s can be a reference: "host:port".
func ValidateReference(s string) error {
	host, port, err := net.SplitHostPort(s)
	if err != nil {
		return fmt.Errorf("reference %.80q: must be host:port", s)
	}
	if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 {
		return fmt.Errorf("reference %.80q: port %q must be between 1 and 65535", s, port)
	}
	if host == "" || len(host) > maxHostName {
		return fmt.Errorf("reference %.80q: host %.40q must be an IP address or a host name", s, host)
	}
	return nil
}

// Reach implements ReferenceProber.
func (a NetReferenceProber) Reach(ctx context.Context, reference string) error {
	host, port, err := net.SplitHostPort(reference)
	if err != nil {
		return fmt.Errorf("probing reference %.80q: %w", reference, err)
	}
	addr, err := a.address(ctx, host)
	if err != nil {
		return fmt.Errorf("probing reference %q: %w", reference, err)
	}
	to := net.JoinHostPort(addr.String(), port)
	if port != "53" {
		return a.tryConnect(ctx, to)
	}
	return firstNil(ctx,
		func(ctx context.Context) error { return a.question(ctx, to) },
		func(ctx context.Context) error { return a.tryConnect(ctx, to) })
}

func (a NetReferenceProber) address(ctx context.Context, host string) (netip.Addr, error) {
	if addr, err := netip.ParseAddr(host); err == nil {
		return addr, nil
	}
	if a.Resolver == nil {
		return netip.Addr{}, errors.New("looking up the name: no resolver")
	}
	found, err := a.Resolver.LookupAddrs(ctx, host)
	if err != nil {
		return netip.Addr{}, fmt.Errorf("looking up the name: %w", err)
	}
	if len(found) == 0 {
		return netip.Addr{}, errors.New("looking up the name: no address")
	}
	return found[0], nil
}

func (a NetReferenceProber) dial(ctx context.Context, network, to string) (net.Conn, error) {
	if a.Dialer != nil {
		return a.Dialer.DialContext(ctx, network, to)
	}
	var d net.Dialer
	return d.DialContext(ctx, network, to)
}

// tryConnect opens a TCP connection; a refusal is an answer too.
func (a NetReferenceProber) tryConnect(ctx context.Context, to string) error {
	conn, err := a.dial(ctx, "tcp", to)
	if err == nil {
		return conn.Close()
	}
	if errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, syscall.ECONNRESET) {
		return nil
	}
	return err
}

// question sends a DNS query over UDP and waits for the reply.
func (a NetReferenceProber) question(ctx context.Context, to string) error {
	conn, err := a.dial(ctx, "udp", to)
	if err != nil {
		return err
	}
	defer conn.Close() //nolint:errcheck // a datagram socket
	unblock := context.AfterFunc(ctx, func() { conn.SetDeadline(time.Unix(1, 0)) })
	defer unblock()
	ask := rootQuestion()
	if _, err := conn.Write(ask); err != nil {
		return err
	}
	reply := make([]byte, maxReply)
	for {
		n, err := conn.Read(reply)
		if err != nil {
			return err
		}
		if isReply(ask, reply[:n]) {
			return nil
		}
	}
}

// rootQuestion is ". NS IN" with a random id (RFC 1035 §4.1).
func rootQuestion() []byte {
	q := []byte{0, 0, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, 0, 2, 0, 1}
	rand.Read(q[:2]) // never fails
	return q
}

// isReply reports whether reply has the id of ask and the QR bit.
func isReply(ask, reply []byte) bool {
	return len(reply) >= 12 && reply[0] == ask[0] && reply[1] == ask[1] && reply[2]&0x80 != 0
}

// firstNil runs all functions at once and returns nil as soon as one does, else
// all errors. It waits for each.
func firstNil(ctx context.Context, asks ...func(context.Context) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	errs := make([]error, len(asks))
	var wg sync.WaitGroup
	for i, ask := range asks {
		wg.Go(func() {
			if errs[i] = ask(ctx); errs[i] == nil {
				cancel()
			}
		})
	}
	wg.Wait()
	if slices.Contains(errs, nil) {
		return nil
	}
	return errors.Join(errs...)
}

// references checks the references on behalf of every target of a Monitor.
// Simultaneous checks share one round of queries.
type references struct {
	prober   ReferenceProber
	required bool // Options.RequireReference

	mu        sync.Mutex
	addresses []string
	round     *round // the latest one
}

// round is one check of all references.
type round struct {
	began  time.Time
	done   chan struct{} // closed when anchor is set
	anchor Anchor
}

// list returns the addresses, which must not be modified.
func (w *references) list() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.addresses
}

// configured reports whether failures have to be checked against references.
func (w *references) configured() bool { return w.required || len(w.list()) > 0 }

// SetReferences replaces Options.References.
func (m *Monitor) SetReferences(addresses []string) {
	m.references.set(addresses)
	for f := range m.vantage.publicReferences {
		m.vantage.publicReferences[f].set(publicOnly(addresses, routing.Family(f)))
	}
}

func (w *references) set(addresses []string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.addresses = addresses
}

// References returns the references in use. The result must not be modified.
func (m *Monitor) References() []string { return m.references.list() }

// check returns the result of a round that began at or after notBefore, starting one if
// necessary. It returns AnchorUnchecked if ctx ends first.
func (w *references) check(ctx context.Context, notBefore time.Time) Anchor {
	if !w.configured() {
		return AnchorNone
	}
	w.mu.Lock()
	r := w.round
	mine := r == nil || r.began.Before(notBefore)
	if mine {
		r = &round{began: time.Now(), done: make(chan struct{})}
		w.round = r
	}
	w.mu.Unlock()
	if mine {
		return w.run(ctx, r)
	}
	if await.Done(ctx, r.done) != nil {
		return AnchorUnchecked
	}
	if r.anchor == AnchorUnchecked {
		return w.check(ctx, notBefore)
	}
	return r.anchor
}

// run performs a round. If it is cancelled, the next check starts another one.
func (w *references) run(ctx context.Context, r *round) Anchor {
	defer close(r.done)
	r.anchor = w.probeAll(ctx)
	w.mu.Lock()
	defer w.mu.Unlock()
	if r.anchor == AnchorUnchecked && w.round == r {
		w.round = nil
	}
	return r.anchor
}

// probeAll probes all references at once; one answer is enough.
func (w *references) probeAll(ctx context.Context) Anchor {
	addresses := w.list()
	if len(addresses) == 0 {
		return AnchorNoResponse
	}
	bounded, cancel := context.WithTimeout(ctx, referenceTimeout)
	defer cancel()
	asks := make([]func(context.Context) error, len(addresses))
	for i, ref := range addresses {
		asks[i] = func(ctx context.Context) error { return w.prober.Reach(ctx, ref) }
	}
	switch err := firstNil(bounded, asks...); {
	case err == nil:
		return AnchorAnswered
	case ctx.Err() != nil:
		return AnchorUnchecked
	default:
		return AnchorNoResponse
	}
}

// Anchor is the result of an observer's last check of its references.
type Anchor uint8

// The states of an anchor.
const (
	AnchorNone       Anchor = iota // there are no references, or DNS queries show that the network works
	AnchorUnchecked                // no failure without a response made a check necessary
	AnchorNoResponse               // checked, and none answered
	AnchorAnswered                 // checked in this round, and at least one answered
)

// String returns the state in lower case.
func (a Anchor) String() string {
	switch a {
	case AnchorUnchecked:
		return "unasked"
	case AnchorNoResponse:
		return "silent"
	case AnchorAnswered:
		return "answered"
	default:
		return "none"
	}
}

// MarshalText implements encoding.TextMarshaler.
func (a Anchor) MarshalText() ([]byte, error) { return []byte(a.String()), nil }

// minSuspicious is the smallest number of targets at which losing half of them
// is suspicious.
const minSuspicious = 3

// census counts, among the targets not known to be down, those whose last probe
// got no response. Targets already declared down do not count; while a prober
// abstains no target is declared down, so it stays suspicious as long as the
// problem lasts.
type census struct{ alive, unanswered int }

// suspicious reports whether enough targets failed together to suggest that the prober
// itself is cut off. The threshold is half of at least three targets.
func (c census) suspicious() bool {
	return c.alive >= minSuspicious && 2*c.unanswered >= c.alive
}

// isolation is whether a prober considers itself isolated. It is pure.
type isolation struct{ isolated bool }

// update recomputes the state from the census and the latest reference check, and
// reports whether it changed. A prober becomes isolated when many targets fail together
// and no reference responds. It stays isolated until a reference or the targets respond
// again.
func (i *isolation) update(c census, a Anchor) bool {
	was := i.isolated
	switch {
	case !c.suspicious() || a == AnchorAnswered || a == AnchorNone:
		i.isolated = false
	case a == AnchorNoResponse:
		i.isolated = true
	}
	return i.isolated != was
}
