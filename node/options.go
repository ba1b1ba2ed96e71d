package node

import (
	"errors"
	"log/slog"

	"github.com/prometheus/client_golang/prometheus"

	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/internal/autoscale/driver"
	"meridian/node/current"
	"meridian/node/notify"
	"meridian/routing/geo"
)

// Options are the parameters of New.
type Options struct {
	Config   *configs.Node        // required
	Version  string               // version of the program
	Logger   *slog.Logger         // defaults to discarding the log
	Registry *prometheus.Registry // served at /metrics; defaults to a new registry

	// Settled, if not nil, is called when the work that follows a new plan has finished,
	// which is a good time to release memory.
	Settled func()

	atlas  func(geo.Options) (current.Atlas, error)                   // locates clients; defaults to current.OpenAtlas
	driver func(*driver.Options, *slog.Logger) (driver.Driver, error) // creates the autoscaling driver; defaults to driver.New

	readDocument func(path string) (*configs.Bundle, error) // reads the service document; nil means configs.LoadBundle
	published    func(prev, next *current.Live)             // if not nil, called after each publish, before the components

	features []intent.Feature // if not nil, registered instead of those of this build

	notices notify.Timing // defaults to notify.DefaultTiming
	system  *system       // defaults to the real network and file events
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
	if o.atlas == nil {
		o.atlas = current.OpenAtlas
	}
	if o.system == nil {
		o.system = operatingSystem()
	}
	if o.driver == nil {
		o.driver = driver.New
	}
	if o.notices == (notify.Timing{}) {
		o.notices = notify.DefaultTiming()
	}
	return nil
}
