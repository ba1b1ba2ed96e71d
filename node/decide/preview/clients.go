package preview

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/node/base/members"
	"meridian/node/base/members/rpc"
	"meridian/node/state/snapshot"
	"meridian/routing/forecast"
	"meridian/routing/geo"
)

const (
	// minQueries is the number of observed queries needed to base a forecast on them.
	minQueries = 2000
	// maxClients limits the distinct clients that one name server returns.
	maxClients = 4000
	// clientsTimeout is how long one node may take to return its clients.
	clientsTimeout = 2 * time.Second
)

// callClients is the RPC method that returns a name server's recent clients.
const callClients rpc.Method[rpc.None, clientSample] = "clients"

// clientSample is the response to callClients.
type clientSample struct {
	Clients []forecast.Clients
	Queries uint64
	Age     time.Duration // age of the oldest query; not a timestamp, because clocks differ
}

// handleClients handles callClients.
func (f *Forecasts) handleClients(context.Context, cluster.NodeID, rpc.None) (clientSample, error) {
	if f.opts.Recent == nil {
		return clientSample{}, fmt.Errorf("node %s has no DNS server", f.opts.Node)
	}
	all, since, n := f.opts.Recent()
	out := clientSample{Queries: n}
	if n > 0 {
		out.Age = time.Since(since)
	}
	for _, a := range all {
		out.Clients = append(out.Clients, forecast.Clients{Profile: a.Profile, Client: a.Client, Weight: a.Queries})
	}
	out.Clients = forecast.Thin(forecast.Merged(out.Clients), maxClients)
	return out, nil
}

// RecentClients returns the recent clients of all name servers, however few they are. If there
// are none, it returns Internet users by country.
func (f *Forecasts) RecentClients(ctx context.Context, l *snapshot.Live) []forecast.Clients {
	all, _ := f.clients(ctx, l, 1)
	return all
}

// clients returns the client population for a forecast. It consists of the recent
// clients of all name servers or, if there are too few, of Internet users by country.
func (f *Forecasts) clients(ctx context.Context, l *snapshot.Live, least uint64) ([]forecast.Clients, api.ForecastClients) {
	peers := f.opts.Members
	servers := slices.DeleteFunc(peers.Registered(), func(r members.Registration) bool { return !r.Has(intent.RoleDNS) })
	answers, failed := members.CallAll(ctx, peers, servers, callClients, rpc.None{}, clientsTimeout, f.handleClients)
	about := api.ForecastClients{Source: "asked", Missing: slices.Sorted(maps.Keys(failed))}
	var all []forecast.Clients
	var age time.Duration
	for _, a := range answers {
		all, about.Queries, age = append(all, a.Clients...), about.Queries+a.Queries, max(age, a.Age)
	}
	if about.Queries > 0 {
		about.Since = api.Instant(time.Now().Add(-age).Truncate(time.Second))
	}
	if about.Queries < least {
		about.Source, all = "population", forecast.Population(l.Structure.Clients(), geo.Users())
	}
	all = forecast.Merged(all)
	about.Networks = len(all)
	return all, about
}
