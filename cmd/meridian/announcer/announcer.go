package announcer

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	"meridian/admin/api"
	"meridian/admin/client"
	"meridian/internal/backoff"
)

const (
	interval = 200 * time.Millisecond
	// patience is how long a node that is still running may fail to respond. A shorter pause only
	// delays requests, whereas moving a route resets their connections.
	patience = 4 * time.Second
)

// Options are the parameters of Run. All are required.
type Options struct {
	// Routes asks the node, and tells it which routes are enabled in BIRD.
	Routes func(context.Context, api.BGPSpeaker) (api.BGPRoutes, error)
	Socket string // BIRD's control socket
	Logger *slog.Logger
}

type announcer struct {
	o         Options
	responded time.Time
	routes    map[string]api.BGPRoute // the node's last decisions
	holds     map[string]*holdDown
	failure   string // the error that was logged last
}

func newAnnouncer(o Options) *announcer {
	return &announcer{o: o, responded: time.Now(), holds: map[string]*holdDown{}}
}

// Run switches routes until ctx ends. It leaves them as they are then, so that restarting it moves no traffic.
func Run(ctx context.Context, o Options) {
	for a := newAnnouncer(o); ; {
		a.report(a.round(ctx))
		if !backoff.Sleep(ctx.Done(), interval) {
			return
		}
	}
}

// round does not ask the node while BIRD is unavailable, so that the node reports that nothing follows it.
func (a *announcer) round(ctx context.Context) error {
	bird, err := dialBIRD(ctx, a.o.Socket)
	if err != nil {
		return fmt.Errorf("connecting to BIRD: %w", err)
	}
	defer bird.close()
	protocols, err := bird.run("show protocols all")
	if err != nil {
		return err
	}
	speaker := parseProtocols(protocols)
	err = a.poll(ctx, speaker)
	if ctx.Err() != nil {
		return nil
	}
	if a.routes == nil {
		return err
	}
	return errors.Join(err, a.apply(bird, speaker.Routes, a.wanted(time.Now())))
}

// poll updates a.routes, which is empty if the node is lost, and nil until that is known.
func (a *announcer) poll(ctx context.Context, speaker api.BGPSpeaker) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	list, err := a.o.Routes(ctx, speaker)
	if err != nil {
		if _, gone := errors.AsType[*client.ConnectError](err); gone || time.Since(a.responded) >= patience {
			a.routes = map[string]api.BGPRoute{}
		}
		return fmt.Errorf("asking the node: %w", err)
	}
	a.routes, a.responded = map[string]api.BGPRoute{}, time.Now()
	for _, r := range list.Routes {
		a.routes[r.Name] = r
		if a.holds[r.Name] == nil {
			a.holds[r.Name] = &holdDown{}
		}
	}
	return nil
}

// wanted returns the routes to announce.
func (a *announcer) wanted(now time.Time) map[string]bool {
	out := map[string]bool{}
	for name, hold := range a.holds {
		out[name] = hold.observe(now, a.routes[name])
	}
	return out
}

// apply enables the wanted routes in BIRD, and disables all other routes of Meridian.
func (a *announcer) apply(bird *birdSession, enabled, wanted map[string]bool) (err error) {
	for _, name := range slices.Sorted(maps.Keys(enabled)) {
		if enabled[name] != wanted[name] {
			if err := a.change(bird, name, wanted[name]); err != nil {
				return err
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(a.routes)) {
		if _, exists := enabled[name]; !exists {
			err = errors.Join(err, fmt.Errorf("BIRD has no static protocol %s; add it to bird.conf", name))
		}
	}
	return err
}

func (a *announcer) change(bird *birdSession, name string, announce bool) error {
	command := "disable "
	if announce {
		command = "enable "
	}
	if _, err := bird.run(command + name); err != nil {
		return err
	}
	reason := "the node does not respond, or does not list the route"
	if r, listed := a.routes[name]; listed {
		reason = r.Reason
	}
	a.o.Logger.Info("route changed", "route", name, "announced", announce, "reason", reason)
	return nil
}

// report logs an error once, and logs when it has ended.
func (a *announcer) report(err error) {
	switch {
	case err != nil && err.Error() != a.failure:
		a.failure = err.Error()
		a.o.Logger.Warn("routes not in sync", "error", err)
	case err == nil && a.failure != "":
		a.failure = ""
		a.o.Logger.Info("routes in sync")
	}
}
