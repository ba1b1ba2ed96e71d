package demo

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/admin/client"
	"meridian/internal/catalogue"
	"meridian/routing"
)

// site is everything that runs in one location.
type site struct {
	place
	dns     string // host:port of the name server
	gateway string // host:port of the gateway
	admin   string // host:port of the admin API
	socket  string // path of the admin socket
	backend *webServer
	alias   *webServer     // see newAdminAlias; nil if the admin API is at the node's own address
	node    *process       // name server, gateway, prober and admin API
	api     *client.Client // uses the socket, which keeps working after the user has created a token
}

// newSite starts a location's backend and prepares its node, without starting it.
func newSite(p place, o Options, dir string) (*site, error) {
	s := &site{
		place: p, socket: adminSocket(o, p),
		dns: hostPort(p.Addr, o.DNSPort), gateway: hostPort(p.Addr, o.GatewayPort), admin: hostPort(p.Admin, o.AdminPort),
		node: &process{
			command: append(slices.Clip(o.Program), "serve", "--until-input-ends", "-c", nodeFile(dir, p)),
			log:     filepath.Join(dir, string(p.ID)+".log"),
			died: func(err error) {
				printLine(o.Out, "%s  the node in %s has failed: %v", clock(time.Now()), p.Display, err)
			},
		},
	}
	var err error
	if s.api, err = client.New(client.Options{Servers: []string{"unix://" + s.socket}}); err != nil {
		return nil, err
	}
	if s.backend, err = newBackend(p); err != nil {
		return nil, fmt.Errorf("starting the backend in %s: %w", p.Display, err)
	}
	if p.Admin != p.Addr {
		if s.alias, err = newAdminAlias(hostPort(p.Addr, o.AdminPort), s.admin); err != nil {
			return nil, errors.Join(err, s.backend.shutdown(context.Background()))
		}
	}
	return s, nil
}

// await polls a condition until it is true or the time is up, and fails immediately if
// the node's process exits. Errors from the condition are retried, because the node may
// not be listening yet.
func (s *site) await(ctx context.Context, within time.Duration, what string, holds func(context.Context) (bool, error)) error {
	bounded, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	var last error
	err := poll(bounded, 20*time.Millisecond, func() (ok bool, err error) {
		ok, last = holds(bounded)
		if err := s.node.problem(); err != nil {
			return false, err
		}
		return ok && last == nil, nil
	})
	if err != nil {
		if ctx.Err() == nil {
			err = errors.Join(err, last)
		}
		return fmt.Errorf("%s in %s: %w", what, s.Display, err)
	}
	return nil
}

// shutdown stops the node and the backend. It kills the node without draining it,
// because its data is about to be deleted anyway.
func (s *site) shutdown(ctx context.Context) error {
	_, err := s.node.kill()
	s.api.Close()
	_ = os.Remove(s.socket) // the node may not have created it
	if s.alias != nil {
		err = errors.Join(err, s.alias.shutdown(ctx))
	}
	return errors.Join(err, s.backend.shutdown(ctx))
}

// errNoTarget means that a node does not probe a target that it should.
var errNoTarget = errors.New("the target is not being probed")

// isReady reports whether the node serves the primary's plan, sees every target as
// healthy, and knows of no node that is still catching up.
func (s *site) isReady(ctx context.Context) (bool, error) {
	p, err := s.api.Plan(ctx)
	if err != nil || p.Provisional || p.Version.Term == 0 {
		return false, err
	}
	if up, err := s.allUp(ctx); !up {
		return false, err
	}
	status, err := s.api.Status(ctx)
	notReady := func(p api.Problem) bool { return p.Code == catalogue.NodeNotReady }
	return err == nil && !slices.ContainsFunc(status.Problems, notReady), err
}

// allUp reports whether the node knows the gateways of all locations and sees every
// target as healthy.
func (s *site) allUp(ctx context.Context) (bool, error) {
	h, err := s.api.Health(ctx, client.HealthFilter{})
	gateways := map[string]bool{}
	for _, t := range h.Targets {
		if t.Verdict != "up" {
			return false, err
		}
		gateways[t.Location] = gateways[t.Location] || strings.HasPrefix(t.ID, "@")
	}
	missing := func(p place) bool { return !gateways[string(p.ID)] }
	return err == nil && !slices.ContainsFunc(places(), missing), err
}

// gatewayResponds reports whether the location's gateway responds, with status 200 unless it is disabled.
func (s *site) gatewayResponds(ctx context.Context) (bool, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+s.gateway+"/status", http.NoBody)
	if err != nil {
		return false, err
	}
	t := &http.Transport{DisableKeepAlives: true}
	resp, err := t.RoundTrip(req)
	if err != nil {
		return false, err
	}
	enabled, err := s.enabled(ctx, s.ID)
	return resp.StatusCode == http.StatusOK || !enabled, errors.Join(err, resp.Body.Close())
}

// hasStatus reports whether the node gives a target the given health status.
func (s *site) hasStatus(ctx context.Context, id, verdict string) (bool, error) {
	h, err := s.api.Health(ctx, client.HealthFilter{})
	wanted := func(t api.TargetHealth) bool { return t.ID == id && t.Verdict == verdict }
	return slices.ContainsFunc(h.Targets, wanted), err
}

// incident returns the node's timeline for the latest health change of a location's
// gateway. It returns nil if that change is older than since, or is not to the given
// status.
func (s *site) incident(ctx context.Context, location routing.LocationName, to string, since time.Time) (*api.Incident, error) {
	h, err := s.api.Health(ctx, client.HealthFilter{Location: string(location)})
	if err != nil {
		return nil, err
	}
	for i := range h.Targets {
		if h.Targets[i].Location != string(location) {
			continue
		}
		return recent(h.Targets[i].LastChange, to, since), nil
	}
	return nil, fmt.Errorf("gateway of %s at node %s: %w", location, s.ID, errNoTarget)
}

// recent returns in if it is a change to the given status after since, and otherwise
// nil. A node's own probes may have reached that status earlier, with the quorum
// agreeing only now. In that case the time of the change is that of the first changed
// answer.
func recent(in *api.Incident, to string, since time.Time) *api.Incident {
	switch {
	case in == nil || in.To != to:
		return nil
	case !in.Verdict.Before(since):
		return in
	case in.FirstChangedAnswer == nil || in.FirstChangedAnswer.Before(since):
		return nil
	default:
		return &api.Incident{To: to, Verdict: *in.FirstChangedAnswer}
	}
}

// enabled reports whether a location is enabled.
func (s *site) enabled(ctx context.Context, location routing.LocationName) (bool, error) {
	all, err := s.api.Locations(ctx)
	on := func(l api.Location) bool { return l.ID == string(location) && !l.DisableGateway }
	return slices.ContainsFunc(all.Locations, on), err
}

// lastEvent returns the newest event of a kind after since, or nil.
func (s *site) lastEvent(ctx context.Context, since time.Time, kind string) (*api.Event, error) {
	all, err := s.api.Events(ctx, "", 0)
	if err != nil {
		return nil, err
	}
	for i := len(all.Events) - 1; i >= 0; i-- {
		e := &all.Events[i]
		if e.At.Before(since) {
			break
		}
		if e.Kind == kind {
			return e, nil
		}
	}
	return nil, nil
}
