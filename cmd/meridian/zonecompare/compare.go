package zonecompare

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"sync/atomic"

	"github.com/miekg/dns"
	"golang.org/x/sync/errgroup"

	"meridian/internal/network/dnswire"
)

const (
	parallelNames = 32
	maxFailures   = 100 // consecutive names without an answer, after which the comparison stops
)

// Options describes a comparison.
type Options struct {
	Old, Meridian *Server
	Names         Names
	HasOldNames   bool // Names includes those of the old zone's file
	Profiles      map[dnswire.Name]Profile
	NameServers   []dnswire.Name // Meridian's, whose addresses are expected to differ
	Inner         []dnswire.Name // zones inside this one that are left out
	Clients       []netip.Prefix // in addition to the built-in ones

	// Progress is called concurrently after each name.
	Progress func(done, total int)
}

// Profile describes how Meridian's answers for a name vary.
type Profile struct {
	ByClient  bool           // they depend on the client's location or network
	Random    bool           // they depend on chance, or on a hash of the client subnet
	Flattened bool           // their TTL counts down
	Subnets   []netip.Prefix // networks that have their own answers
}

// Report is the result of a comparison.
type Report struct {
	OK          bool         `json:"ok"` // all queries were answered, and all differences are expected
	Zone        dnswire.Name `json:"zone"`
	Old         string       `json:"old"`
	Meridian    string       `json:"meridian"`
	OldNames    string       `json:"oldNames"` // source of the old zone's names: transfer, file or none
	Names       int          `json:"names"`
	Queries     int64        `json:"queries"`
	Differences []Difference `json:"differences"`
	Expected    []Difference `json:"expected"` // the apex SOA and NS, and the name servers' addresses
	Unanswered  []Failure    `json:"unanswered"`
	Skipped     int          `json:"skipped"` // names that were left when the comparison stopped
	Notes       []string     `json:"notes"`
}

// Difference is a query that the servers answer differently.
type Difference struct {
	Name     dnswire.Name `json:"name"`
	Type     string       `json:"type"`
	Kind     string       `json:"kind"` // missing, extra, rcode, data, ttl or share
	Old      Answer       `json:"old"`
	Meridian Answer       `json:"meridian"`
	Clients  []string     `json:"clients,omitempty"` // empty if all clients are affected
}

// Failure is a name that could not be compared completely.
type Failure struct {
	Name  dnswire.Name `json:"name"`
	Error string       `json:"error"`
}

type comparison struct {
	Options
	world       []client
	transferred bool
	answersANY  bool
}

// nameResult collects the findings for one name.
type nameResult struct {
	name        dnswire.Name
	started     bool
	differences []Difference
	notes       []string
	err         error
}

// Compare queries both servers for all names.
func Compare(ctx context.Context, o Options) *Report {
	c := &comparison{Options: o, world: worldClients()}
	r := &Report{
		Zone: o.Old.origin, Old: o.Old.Address, Meridian: o.Meridian.Address,
		Differences: []Difference{}, Expected: []Difference{}, Unanswered: []Failure{}, Notes: []string{},
	}
	c.inspectOld(ctx, r)
	names := c.listNames(ctx, r)
	results := make([]nameResult, len(names))
	var done, failures atomic.Int64
	var group errgroup.Group
	group.SetLimit(parallelNames)
	for i, name := range slices.SortedFunc(maps.Keys(names), dnswire.Name.Compare) {
		if failures.Load() >= maxFailures {
			break
		}
		group.Go(func() error {
			n := &results[i]
			n.name, n.started = name, true
			if n.err = c.compareName(ctx, n, names[name]); n.err != nil {
				failures.Add(1)
			} else if len(names[name]) > 0 { // a guessed name may have been sent to only one server
				failures.Store(0)
			}
			o.Progress(int(done.Add(1)), len(names))
			return nil
		})
	}
	_ = group.Wait() // the errors are in results
	for i := range results {
		c.report(r, &results[i])
	}
	r.Queries = o.Old.queries.Swap(0) + o.Meridian.queries.Swap(0)
	r.OK = len(r.Differences)+len(r.Unanswered)+r.Skipped == 0
	return r
}

func (c *comparison) inspectOld(ctx context.Context, r *Report) {
	_, err := c.Old.ask(ctx, r.Zone, dns.TypeANY, netip.Prefix{})
	c.answersANY = err == nil
	if keys, _ := c.Old.ask(ctx, r.Zone, dns.TypeDNSKEY, netip.Prefix{}); len(keys.Records) > 0 {
		r.Notes = append(r.Notes, "the old zone is signed, and keys and signatures were not compared; run meridian zone check before you delegate")
	}
	if c.Old.noSubnet {
		r.Notes = append(r.Notes, "the old server rejects client subnets, so all of its answers are those for this machine")
	}
}

// listNames combines the names of both servers.
func (c *comparison) listNames(ctx context.Context, r *Report) Names {
	names := Names{r.Zone: {dns.TypeSOA, dns.TypeNS}}
	for name, types := range c.Names {
		names.Add(name, types...)
	}
	switch err := c.Old.transfer(ctx, names); {
	case err == nil:
		r.OldNames, c.transferred = "transfer", true
	case c.HasOldNames:
		r.OldNames = "file"
	default:
		r.OldNames = "none"
		r.Notes = append(r.Notes, fmt.Sprintf("names that only the old zone has cannot be seen, because the zone transfer failed (%v); allow transfers or use --old-zone", err))
	}
	maps.DeleteFunc(names, func(name dnswire.Name, _ []uint16) bool {
		return !name.IsSubdomainOf(r.Zone) || slices.ContainsFunc(c.Inner, name.IsSubdomainOf)
	})
	if r.Names = len(names); !c.transferred {
		names.guessWildcards(r.Zone)
	}
	return names
}

func (c *comparison) report(r *Report, n *nameResult) {
	if !n.started {
		r.Skipped++
	}
	if n.err != nil {
		r.Unanswered = append(r.Unanswered, Failure{n.name, n.err.Error()})
	}
	r.Notes = append(r.Notes, slices.Compact(slices.Sorted(slices.Values(n.notes)))...)
	for _, d := range n.differences {
		if d.Name == r.Zone && (d.Type == "SOA" || d.Type == "NS") || slices.Contains(c.NameServers, d.Name) && (d.Type == "A" || d.Type == "AAAA") {
			r.Expected = append(r.Expected, d)
		} else {
			r.Differences = append(r.Differences, d)
		}
	}
}

func (c *comparison) compareName(ctx context.Context, n *nameResult, types []uint16) (probeErr error) {
	var others []uint16
	if !c.transferred {
		others, probeErr = c.otherTypes(ctx, queryName(n.name), types)
	}
	for _, t := range slices.Compact(slices.Sorted(slices.Values(slices.Concat(types, others)))) {
		q := question{comparison: c, result: n, name: queryName(n.name), rrtype: t}
		alias, err := q.compare(ctx)
		if err != nil {
			return fmt.Errorf("%s query to %w", dnswire.TypeName(t), err)
		}
		if alias {
			break
		}
	}
	return probeErr
}
