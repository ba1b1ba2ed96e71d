package node

import (
	"errors"
	"log/slog"

	"github.com/prometheus/client_golang/prometheus"

	"meridian/configs"
	"meridian/configs/nodefile"
	"meridian/internal/autoscale/driver"
	"meridian/node/base"
	"meridian/node/report/notify"
	"meridian/node/state/snapshot"
	"meridian/routing/geo"
)

// Options are the parameters of New.
type Options struct {
	Config   *nodefile.Node       // required
	Version  string               // version of the program
	Logger   *slog.Logger         // defaults to discarding the log
	Registry *prometheus.Registry // served at /metrics; defaults to a new registry

	// Settled, if not nil, is called when the work that follows a new plan has finished,
	// which is a good time to release memory.
	Settled func()

	// Ballast lets a busy gateway enlarge the heap of the process, to collect garbage less often.
	Ballast bool

	Test TestOptions
}

// TestOptions let a test replace or observe parts of a node.
type TestOptions struct {
	Atlas        func(geo.Options) (snapshot.Atlas, error)                  // defaults to snapshot.OpenAtlas
	OpenDriver   func(*driver.Options, *slog.Logger) (driver.Driver, error) // for autoscaling; defaults to driver.New
	ReadDocument func(path string) (*configs.Bundle, error)                 // defaults to configs.LoadBundle

	Published func(prev, next *snapshot.Live) // if not nil, called after each publish, before the components
	Notices   notify.Timing                   // defaults to notify.DefaultTiming
	System    *base.System                    // defaults to the real network and file events
}

func (o *Options) validate() error {
	if o.Config == nil {
		return errors.New("node: Options.Config is required")
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if o.Registry == nil {
		o.Registry = prometheus.NewRegistry()
	}
	if o.Settled == nil {
		o.Settled = func() {}
	}
	if o.Test.Atlas == nil {
		o.Test.Atlas = snapshot.OpenAtlas
	}
	if o.Test.System == nil {
		o.Test.System = base.OperatingSystem()
	}
	if o.Test.OpenDriver == nil {
		o.Test.OpenDriver = driver.New
	}
	if o.Test.Notices == (notify.Timing{}) {
		o.Test.Notices = notify.DefaultTiming()
	}
	return nil
}
