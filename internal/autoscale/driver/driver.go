package driver

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"meridian/internal/network/outgoing"
)

// Request asks a driver to scale a location to a number of units.
type Request struct {
	ID       string // stays the same across retries
	Location string // location ID, such as westus2
	Display  string // display name, such as West US 2
	Service  string // the service that the location belongs to
	Setting  string // the autoscale setting that made the request, or empty for manual scaling
	From, To int
	By       string // "autoscale", or the user who made the request
	Reason   string
	At       time.Time
}

// New validates the options and returns the driver that they select. The process driver immediately
// starts the units that were running before the node restarted.
func New(o *Options, log *slog.Logger) (Driver, error) {
	if err := o.Check(); err != nil {
		return nil, err
	}
	switch {
	case o.Kubernetes != nil:
		return newKubernetes(o.Kubernetes), nil
	case o.Webhook != nil:
		return webhook{o.Webhook, outgoing.NewTransport()}, nil
	case o.Command != nil:
		return command{o.Command}, nil
	}
	return newProcesses(o.Process, log, defaultTiming())
}

var errNoDriver = errors.New("no scaling driver is configured")

// Driver changes the number of units of one location.
type Driver interface {
	// Units returns the desired number of units. known is false if the driver cannot query it.
	Units(ctx context.Context) (n int, known bool, err error)
	// Scale blocks until the request is accepted or completed, and returns a status message. It is
	// idempotent.
	Scale(ctx context.Context, req Request) (status string, err error)
	// Shutdown releases the driver's resources.
	Shutdown(ctx context.Context) error
}
