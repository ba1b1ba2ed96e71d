package preview

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/dnsserver"
	"meridian/node/current"
	"meridian/node/members"
	"meridian/routing/forecast"
)

const (
	// enoughQueries is how many have to be known for a forecast to be made of them.
	enoughQueries = 2000
	// maxClients is how many different clients one name server returns.
	maxClients = 4000
	// clientsTime is how long one node may take to return its clients.
	clientsTime = 2 * time.Second
)

// callClients has a name server return who asked it.
const callClients = "clients"

// asked is who asked a name server.
type asked struct {
	Clients []forecast.Clients
	Queries uint64
	Age     time.Duration // of the first of them: clocks differ
}

// clientsAsked returns who asked this name server.
func (f *Forecasts) clientsAsked(context.Context, cluster.NodeID, []byte) ([]byte, error) {
	if f.DNS == nil {
		return nil, fmt.Errorf("node %s has no DNS server", f.members.Config.Name)
	}
	all, since, n := f.DNS.Asked()
	out := &asked{Queries: n}
	if n > 0 {
		out.Age = time.Since(since)
	}
	out.Clients = forecast.Thin(forecast.Merged(clientsOf(all)), maxClients)
	return json.Marshal(out)
}

func clientsOf(all []dnsserver.Asked) []forecast.Clients {
	out := make([]forecast.Clients, 0, len(all))
	for _, a := range all {
		out = append(out, forecast.Clients{Profile: a.Profile, Client: a.Client, Weight: a.Queries})
	}
	return out
}

// clients returns the clients that a forecast is made of: those that asked all
// name servers, or where they are too few, people by country.
func (f *Forecasts) clients(ctx context.Context, l *current.Live) ([]forecast.Clients, api.ForecastClients) {
	servers := slices.DeleteFunc(f.members.Registered(), func(r members.Registration) bool { return !r.Has(intent.RoleDNS) })
	answers, failed := members.AskAll[asked](ctx, f.members, servers, callClients, nil, clientsTime, f.clientsAsked)
	about := api.ForecastClients{Source: "asked", Missing: slices.Sorted(maps.Keys(failed))}
	var all []forecast.Clients
	var age time.Duration
	for _, a := range answers {
		all, about.Queries, age = append(all, a.Clients...), about.Queries+a.Queries, max(age, a.Age)
	}
	if about.Queries > 0 {
		about.Since = api.Instant(time.Now().Add(-age).Truncate(time.Second))
	}
	if about.Queries < enoughQueries {
		about.Source, all = "population", people(l)
	}
	all = forecast.Merged(all)
	about.Networks = len(all)
	return all, about
}
