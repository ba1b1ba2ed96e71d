package relay

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/internal/catalogue"
	"meridian/node/base/lifecycle"
	"meridian/node/base/members"
	"meridian/node/base/replica"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// Check is the safety check that runs before a location is disabled.
type Check struct {
	Location   routing.LocationName          // of this node
	HasGateway bool                          // whether this node runs a gateway
	Others     func() []members.Registration // returns the other registered nodes
	Transport  Peers
	Group      *lifecycle.Group
}

// Relayable returns an error if location off must not be disabled because no gateway in
// another location accepts relay connections. Requests from clients that still have the
// old DNS answer could not be served then.
func (c Check) Relayable(ctx context.Context, l *snapshot.Live, off routing.LocationName) error {
	if !c.Transport.Connected() {
		return nil
	}
	relays := slices.DeleteFunc(c.Others(), func(r members.Registration) bool {
		return r.Place == off || !r.Has(intent.RoleGateway) || l.Assess(r.Place).OutOfService()
	})
	canServe := c.HasGateway && c.Location != off
	if len(relays) == 0 && !canServe {
		return nil
	}
	if reported := c.reportedFailure(l, off); reported != "" {
		return refusal(off, reported)
	}
	if canServe {
		return nil
	}
	if errs := c.dialRelays(ctx, relays, replica.NodeTimeout); len(errs) == len(relays) {
		return refusal(off, "no gateway in another location accepts relayed requests ("+strings.Join(errs, "; ")+")")
	}
	return nil
}

func refusal(off routing.LocationName, cause string) error {
	return api.Errorf(api.Conflict, "cannot disable %s, because requests of clients with the old DNS answer would "+
		"fail: %s. To disable the location anyway, add --bypass %s and a reason", off, cause, catalogue.CheckRelay)
}

// reportedFailure returns the problem that the Monitor of a gateway in a location has found, or "".
// A location that is down has no requests to relay.
func (c Check) reportedFailure(l *snapshot.Live, location routing.LocationName) string {
	if l.Assess(location).Health == routing.Down {
		return ""
	}
	for r, report := range members.InContact(c.Transport, time.Now()) {
		for _, p := range report.Own {
			if r.Place == location && p.Code == catalogue.RelayUnreachable {
				return p.Text
			}
		}
	}
	return ""
}

// dialRelays connects to all relays concurrently and returns as soon as one accepts. It
// returns the errors seen until then, so there is one error per relay only if all of
// them failed.
func (c Check) dialRelays(ctx context.Context, relays []members.Registration, timeout time.Duration) (errs []string) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	outcomes := make(chan error, len(relays))
	for _, r := range relays {
		c.Group.Go(func() {
			conn, err := c.Transport.DialRelay(ctx, r.ID)
			if err == nil {
				_ = conn.Close() // the connection was only a test
			} else {
				err = fmt.Errorf("%s: %w", r.Name, err)
			}
			outcomes <- err
		})
	}
	for range relays {
		err := <-outcomes
		if err == nil {
			return errs
		}
		errs = append(errs, err.Error())
	}
	return errs
}
