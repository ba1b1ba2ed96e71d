package healthprobe

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/prometheus/client_golang/prometheus"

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
)

// Options configures a Monitor.
type Options struct {
	Node     string               // this node's name; seeds the schedule's phases
	Location routing.LocationName // this node's location
	Boot     uint64               // greater at every start; 0: the time of New in nanoseconds

	Prober          Prober          // nil: a NetProber with Resolver
	Resolver        Resolver        // for the nil Prober and the nil ReferenceProber
	ReferenceProber ReferenceProber // nil: a NetReferenceProber with Resolver
	References      []string        // "host:port"; none: this node never abstains

	Concurrency int // probes at once, 1 .. 8192; 0 means 512

	// Notify is called after changes of verdicts, of the anchor and of abstention,
	// by one goroutine, in order, and at most twice a second while there are many.
	// It may call the Monitor, but not Shutdown.
	Notify func(Row)
	// Changed is called with each change of a verdict before any Row shows it, and
	// so with the Monitor's lock held: it must return at once, and wait for nobody
	// who calls the Monitor.
	Changed func(Transition)

	Logger     *slog.Logger          // nil: none
	Registerer prometheus.Registerer // nil: none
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

// orDefaults fills in what was left out.
func (o Options) orDefaults() Options {
	o.Boot = cmp.Or(o.Boot, uint64(time.Now().UnixNano()))
	o.Concurrency = cmp.Or(o.Concurrency, defaultConcurrency)
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	if o.Prober == nil {
		o.Prober = NewNetProber(ProberOptions{Resolver: o.Resolver})
	}
	if o.ReferenceProber == nil {
		o.ReferenceProber = NetReferenceProber{Resolver: o.Resolver}
	}
	if o.Notify == nil {
		o.Notify = func(Row) {}
	}
	if o.Changed == nil {
		o.Changed = func(Transition) {}
	}
	return o
}
