package node

import (
	"errors"
	"log/slog"

	"github.com/prometheus/client_golang/prometheus"

	"meridian/configs"
	"meridian/internal/autoscale/driver"
	"meridian/node/base"
	"meridian/node/current"
	"meridian/node/notify"
	"meridian/routing/geo"
)

// Options are the parameters of New.
type Options struct {
	Config   *configs.Node        // required
	Version  string               // of the program
	Logger   *slog.Logger         // nil: logs nothing
	Registry *prometheus.Registry // what /metrics shows; nil: a new one

	// Settled is called when the work after a new plan is done and its memory can
	// be released. May be nil.
	Settled func()

	atlas  func(geo.Options) (current.Atlas, error)                   // where clients are; nil: current.OpenAtlas
	driver func(*driver.Options, *slog.Logger) (driver.Driver, error) // changes the number of units; nil: driver.New

	notices notify.Timing // how soon notifications are sent; zero: notices.UsualPace
	system  *base.System  // network and file events; nil means base.OperatingSystem
}

func (o *Options) validate() error {
	if o.Config == nil {
		return errors.New("node: no configuration given")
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
		o.system = new(base.OperatingSystem())
	}
	if o.driver == nil {
		o.driver = driver.New
	}
	if o.notices == (notify.Timing{}) {
		o.notices = notify.DefaultTiming()
	}
	return nil
}
