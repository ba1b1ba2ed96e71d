package driver

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"meridian/internal/network/outgoing"
)

// Order is the number of units that a location is to have.
type Order struct {
	ID       string // the same when it is repeated
	Location string // its id, as westus2
	Display  string // its name, as West US 2
	Service  string // the service that the location belongs to
	Setting  string // the autoscale setting that made the request, or empty for manual scaling
	From, To int
	By       string // "autoscale", or the user who made the request
	Reason   string
	At       time.Time
}

// New returns the driver that the options describe. Errors are those of Check.
// The driver of processes starts the units that an earlier run of the node had.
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
	case o.Process != nil:
		return newProcesses(o.Process, log, usualPace())
	}
	return nil, errNothing
}

var errNothing = errors.New("no scaling driver is configured")

// Driver changes the number of units of one location.
type Driver interface {
	// Units returns how many units there are meant to be now; known is false
	// where the driver cannot tell.
	Units(ctx context.Context) (n int, known bool, err error)
	// Scale returns when the order is accepted or done, with an answer for
	// people. Repeating an order is harmless.
	Scale(ctx context.Context, o Order) (answer string, err error)
	// Shutdown releases what the driver holds.
	Shutdown(ctx context.Context) error
}
