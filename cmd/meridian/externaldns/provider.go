package externaldns

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"meridian/admin/api"
	"meridian/admin/client"
	"meridian/configs"
	"meridian/internal/backoff"
	"meridian/routing"
)

// Options configures a Provider.
type Options struct {
	Client   *client.Client
	Location string   // name or ID
	Cluster  string   // identifies this provider's endpoints
	Zones    []string // in addition to the main zone
	Defaults []string // NAME=VALUE for each annotation that has another default
	MaxTTL   int      // in seconds; limited because restarts wait for the largest TTL in the plan
	Logger   *slog.Logger
}

// Provider keeps the endpoints of one cluster up to date.
type Provider struct {
	options  Options
	defaults *settings

	mu       sync.Mutex // held during each request of ExternalDNS
	listed   *snapshot  // from which the records were last listed
	sources  sources
	rejected map[string]rejection // by host name
	reporter *reporter

	listing   listing
	writes    writes
	wildcards staticWildcards
}

// New validates the options. It does not connect to Meridian.
func New(o Options) (*Provider, error) {
	if !regexp.MustCompile(`^[a-z0-9-]{1,63}$`).MatchString(o.Cluster) {
		return nil, fmt.Errorf("--cluster: %q must have 1 to 63 lower-case letters, digits and hyphens", o.Cluster)
	}
	if o.MaxTTL < 1 {
		return nil, fmt.Errorf("--max-ttl: %d must be at least 1", o.MaxTTL)
	}
	given := map[string]string{}
	for _, pair := range o.Defaults {
		name, value, ok := strings.Cut(pair, "=")
		if !ok {
			return nil, fmt.Errorf("--default: %q must have the form NAME=VALUE", pair)
		}
		given[name] = value
	}
	defaults, err := defaultSettings().with(given)
	if err != nil {
		return nil, fmt.Errorf("--default: %w", err)
	}
	return &Provider{
		options: o, defaults: defaults, reporter: newReporter(o.Logger),
		sources: sources{}, rejected: map[string]rejection{}, writes: writes{},
	}, nil
}

func (p *Provider) list(ctx context.Context) ([]record, error) {
	s, err := p.read(ctx)
	if err != nil {
		return nil, err
	}
	p.listed = s
	out, hosts := []record{}, s.hosts()
	for _, host := range hosts {
		out = append(out, recordsOf(host, s.targets(host), nil)...)
	}
	p.reporter.names.Set(float64(len(hosts)))
	return out, nil
}

// adjust returns the records that Kubernetes asks for. They equal the listed ones if the profile is up to date.
func (p *Provider) adjust(ctx context.Context, records []record) ([]record, error) {
	if p.listed == nil {
		if _, err := p.list(ctx); err != nil {
			return nil, err
		}
	}
	s, out, now := p.listed, []record{}, time.Now()
	wanted := s.group(records)
	p.sources.expire(wanted, now)
	p.writes.expire(now)
	p.listing = p.listing.next(len(wanted), len(s.hosts()))
	for _, host := range slices.Sorted(maps.Keys(wanted)) {
		current, found := s.profiles[host].Value, problems{}
		annotations := p.defaults.addTargetWeights(p.sources.choose(host, wanted[host], now), wanted[host])
		service := p.service(s, host, wanted[host], annotations, found)
		if (s.targets(host) != nil || len(service.targets) == 0) && sameJSON(current, s.desired(current, service, found)) {
			out = append(out, recordsOf(host, s.targets(host), nil)...)
			p.reporter.set(host, found)
			p.writes.resetIfChanged(service)
			continue
		}
		properties := []property{{"meridian/changed", "true"}}
		for _, name := range slices.Sorted(maps.Keys(annotations)) {
			properties = append(properties, property{propertyPrefix + name, annotations[name]})
		}
		out = append(out, recordsOf(host, mergeTargets(wanted[host]), properties)...)
	}
	p.forgetRemoved(s, wanted)
	return out, nil
}

// forgetRemoved drops the problems of the host names that are neither wanted nor in the plan.
func (p *Provider) forgetRemoved(s *snapshot, wanted map[string][]record) {
	for host := range p.reporter.problems {
		if wanted[host] == nil && s.targets(host) == nil {
			p.reporter.set(host, nil)
		}
	}
}

// service interprets the records of a host name.
func (p *Provider) service(s *snapshot, host string, records []record, annotations map[string]string, found problems) service {
	out := service{host: host, apex: slices.Contains(s.zones, host), targets: mergeTargets(records)}
	out.overrides, out.inherited = s.overrides[host], s.inherited
	out.targets = out.targets[:min(len(out.targets), routing.MaxEndpoints+1)] // enough for the nodes to reject it
	var err error
	out.settings, err = p.defaults.with(annotations)
	if err != nil {
		out.noGrowth = isWeighted(s.profiles[host].Value) // a further target may have the weight 0
		found[reasonAnnotation] = "the annotations are not applied because of webhook-meridian-" + err.Error()
		return out
	}
	out.targets = s.weightedTargets(s.profiles[host].Value, out)
	if out.settings.ttl == inheritedTTL {
		out.settings.ttl = s.defaultTTL()
	}
	if limit := p.options.MaxTTL; out.settings.ttl > limit {
		found[reasonTTL] = fmt.Sprintf("the TTL of %d is reduced to --max-ttl, which is %d", out.settings.ttl, limit)
		out.settings.ttl = limit
	}
	return out
}

// apply makes the changes, and starts again if another cluster has changed one of the profiles meanwhile.
func (p *Provider) apply(ctx context.Context, c *changes) error {
	if slices.ContainsFunc(c.Create, func(r record) bool { return r.Labels["owner"] != "" }) {
		return errors.New("ExternalDNS must run with --registry=noop, because Meridian does not store its ownership records")
	}
	for {
		err := p.applyOnce(ctx, c)
		if kind := client.KindOf(err); kind != api.Precondition && kind != api.TooMany {
			return err
		}
		if !backoff.Sleep(ctx.Done(), 250*time.Millisecond) {
			return err
		}
	}
}

func (p *Provider) applyOnce(ctx context.Context, c *changes) error {
	s, err := p.read(ctx)
	if err != nil {
		return err
	}
	if err := p.readWildcards(ctx, s, c.Create); err != nil {
		return err
	}
	edits := p.editsFor(s, c)
	if err := p.guard(ctx, s, edits); err != nil {
		return err
	}
	if err := p.submit(ctx, s, edits); err != nil {
		return err
	}
	var failed []string
	for _, e := range edits {
		p.reporter.set(e.host, e.found)
		if e.found.blocking() {
			failed = append(failed, e.host)
		}
	}
	if failed != nil {
		return fmt.Errorf("the changes of %s were not fully applied", configs.Listed(failed))
	}
	return nil
}

// editsFor returns an edit for each host name in the changes.
func (p *Provider) editsFor(s *snapshot, c *changes) (out []*edit) {
	added := s.group(slices.Concat(c.Create, c.UpdateNew))
	touched := s.group(slices.Concat(c.Create, c.UpdateNew, c.UpdateOld, c.Delete))
	for _, host := range slices.Sorted(maps.Keys(touched)) {
		kept := slices.DeleteFunc(recordsOf(host, s.targets(host), nil), func(old record) bool {
			return slices.ContainsFunc(touched[host], func(r record) bool { return r.Type == old.Type }) ||
				slices.ContainsFunc(added[host], func(r record) bool { return r.Type == "CNAME" })
		})
		e := &edit{current: s.profiles[host], found: problems{}}
		e.service = p.service(s, host, append(kept, added[host]...), sources{}.choose(host, added[host], time.Time{}), e.found)
		if added[host] == nil {
			e.settings = nil
		}
		p.writes.limitIfContested(s.owner, e, time.Now())
		if err := s.checkName(host, p.wildcards); err != nil {
			e.next, e.found[reasonNotOwned] = e.current.Value, err.Error()
		} else {
			e.next = s.desired(e.current.Value, e.service, e.found)
		}
		out = append(out, e)
	}
	return out
}
