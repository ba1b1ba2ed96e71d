package healthprobe

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"meridian/internal/network/arrivals"
	"meridian/routing"
)

// Limits and defaults of a Monitor.
const (
	MaxConcurrency     = 8192
	defaultConcurrency = 512

	// notifyEvery is the mean time between two reports while there are many
	// changes, notifyBurst how many reports may be sent before it applies.
	notifyEvery = 500 * time.Millisecond
	notifyBurst = 2
	// notifyPerTarget lengthens that time for large sets, because the owner reads all targets after each report.
	notifyPerTarget = 200 * time.Microsecond
)

// Options configures a Monitor.
type Options struct {
	Node     string               // this node's name; seeds the schedule's phases
	Location routing.LocationName // this node's location
	Boot     uint64               // increases with every start; defaults to the time of New in nanoseconds

	Prober          Prober          // defaults to a NetProber
	ReferenceProber ReferenceProber // defaults to a NetReferenceProber
	References      []string        // "host:port"; see also Monitor.SetReferences

	// RequireReference makes the response of a reference the only evidence that this node's
	// network works, even if there are no references.
	// A standby's reference should lie behind the same links as the active region, so that the standby does
	// not take over when it is cut off itself. Both regions can still become active if only the link between
	// them fails.
	RequireReference bool
	// LastQueries returns when DNS queries last arrived. It runs with the Monitor's lock
	// held, and may be nil.
	LastQueries func() arrivals.Times
	// LastConnections is like LastQueries, for connections to this node's gateway.
	LastConnections func() arrivals.Times

	// ResponsesSince reports what a target has returned for clients' requests that began after some time. That
	// shows whether a 404 for / means that it has lost all pages. It runs with the Monitor's lock held, and may be nil.
	ResponsesSince func(TargetID, time.Time) (served, notFound bool)
	// StartUnchecked makes Import restore only what the targets' responses used to show, not their health.
	StartUnchecked bool

	Concurrency int // concurrent probes, 1 to 8192; default 512

	// Notify is called after changes of verdicts, of the anchor and of abstention,
	// by one goroutine, in order, and at most twice a second while there are many.
	// It may call the Monitor, but not Shutdown.
	Notify func(Row)
	// Changed is called for each health change before any Row includes it. It runs with the
	// Monitor's lock held, so it must return quickly and must not wait for any caller of
	// the Monitor.
	Changed func(Transition)

	Logger     *slog.Logger          // nil disables logging
	Registerer prometheus.Registerer // nil disables metrics
}

func (o *Options) validate() error {
	var errs []error
	if o.Node == "" || o.Location == "" {
		errs = append(errs, fmt.Errorf("node %q in location %q: both names are required", o.Node, o.Location))
	}
	if len(o.References) > MaxReferences {
		errs = append(errs, fmt.Errorf("%d references: at most %d are allowed", len(o.References), MaxReferences))
	}
	for _, r := range o.References {
		errs = append(errs, ValidateReference(r))
	}
	errs = append(errs, between("concurrency", o.Concurrency, 0, MaxConcurrency))
	return errors.Join(errs...)
}

// orDefaults fills in default values.
func (o Options) orDefaults() Options {
	o.Boot = cmp.Or(o.Boot, uint64(time.Now().UnixNano()))
	o.Concurrency = cmp.Or(o.Concurrency, defaultConcurrency)
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	if o.Prober == nil {
		o.Prober = NewNetProber(ProberOptions{})
	}
	if o.ReferenceProber == nil {
		o.ReferenceProber = NetReferenceProber{}
	}
	if o.LastQueries == nil {
		o.LastQueries = new(arrivals.Log).Last
	}
	if o.LastConnections == nil {
		o.LastConnections = new(arrivals.Log).Last
	}
	if o.Notify == nil {
		o.Notify = func(Row) {}
	}
	if o.Changed == nil {
		o.Changed = func(Transition) {}
	}
	return o
}

// ConcurrencyFor returns the Options.Concurrency that a limit on open files allows. It should
// be high, because the probes of all services in a lost region wait for their timeouts together.
func ConcurrencyFor(openFiles uint64) int {
	return int(min(max(openFiles/4, defaultConcurrency), MaxConcurrency))
}
