package load

import (
	"cmp"
	"fmt"
	"log/slog"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/gateway/stats"
	"meridian/internal/autoscale"
	"meridian/node/base/members"
	"meridian/routing"
)

// rateSpan is the period over which request rates are averaged for drills. The average
// of a gateway starts over if it sends no report for this long.
const rateSpan = 10 * time.Second

// Tracker tracks the load on the gateways of all locations, based on their reports.
type Tracker struct {
	opts    Options
	gauge   *gauge
	own     atomic.Pointer[map[string]float64] // the latest metrics of this node's gateway; nil until it has been measured
	traffic *traffic

	mu     sync.Mutex
	recent map[cluster.NodeID][]reading // the recent readings of each gateway, oldest first
	series map[routing.LocationName]map[autoscale.Series]*series
}

// reading holds the request counters from one report of a gateway.
type reading struct {
	at       time.Time // when the report was written or renewed
	version  cluster.Version
	renewed  time.Duration
	requests uint64 // requests from clients, plus requests relayed by other gateways
	clients  uint64 // requests from clients only
}

// Options configures a Tracker.
type Options struct {
	Peers      members.Peers
	HasGateway bool      // whether this node runs a gateway, whose load is then exported as metrics
	Started    time.Time // when this node started
	Root       string    // the directory that holds proc and sys; defaults to /
	Logger     *slog.Logger
	Registerer prometheus.Registerer
}

// New returns a Tracker without any samples.
func New(o Options) (*Tracker, error) {
	l := &Tracker{
		opts: o, gauge: newGauge(cmp.Or(o.Root, "/")), traffic: newTraffic(),
		recent: map[cluster.NodeID][]reading{}, series: map[routing.LocationName]map[autoscale.Series]*series{},
	}
	callLoad.Handle(o.Peers, l.serveHistory)
	if !o.HasGateway {
		return l, nil
	}
	if err := o.Registerer.Register(newCollector(l.Own)); err != nil {
		return nil, fmt.Errorf("registering the gateway load metrics: %w", err)
	}
	return l, nil
}

// Measure measures the load on this node, given the counters of its gateway. A node with a
// gateway must call it once a second.
func (l *Tracker) Measure(now time.Time, counts stats.Counts) {
	if m := l.gauge.read(now, counts); m != nil {
		l.own.Store(&m)
	}
}

// Own returns the metrics of this node's gateway for the last second, or nil if there
// are none.
func (l *Tracker) Own() map[string]float64 {
	if m := l.own.Load(); m != nil {
		return *m
	}
	return nil
}

// Follow starts collecting the series that the locations' autoscale settings use, and
// drops all others. Series that were already being collected keep their samples.
func (l *Tracker) Follow(settings map[routing.LocationName]*configs.Autoscale, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	before := l.series
	l.series = map[routing.LocationName]map[autoscale.Series]*series{}
	for place, setting := range settings {
		kept := map[autoscale.Series]*series{}
		for key, window := range setting.Setting.Windows() {
			if key.Metric == "" {
				continue
			}
			if kept[key] = before[place][key]; kept[key] == nil {
				kept[key] = newSeries(key.Grain, now)
			}
			kept[key].setWindow(window)
		}
		l.series[place] = kept
	}
}

// Collect adds the reports that have arrived since the last call to the series. It must
// be called once a second.
func (l *Tracker) Collect(now time.Time) {
	registered, reports := l.opts.Peers.Registered(), l.opts.Peers.Reports()
	l.collect(now, registered, reports)
	l.traffic.collect(now, registered, reports)
}

func (l *Tracker) collect(now time.Time, registered []members.Registration, reports map[cluster.NodeID]members.Report) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, r := range registered {
		if report := reports[r.ID]; r.Has(intent.RoleGateway) && report.InContact(now) {
			l.add(r, report)
		}
	}
	for _, all := range l.series {
		for _, s := range all {
			s.advance(now)
		}
	}
	maps.DeleteFunc(l.recent, func(_ cluster.NodeID, list []reading) bool {
		return now.Sub(list[len(list)-1].at) > rateSpan
	})
}

// add adds a report to the series of the gateway's location. Gateways that are shutting
// down are left out of the series.
func (l *Tracker) add(from members.Registration, report members.Report) {
	recent := l.recent[from.ID]
	next := readingOf(report)
	s := sample{metrics: report.Load}
	if n := len(recent); n > 0 {
		last := recent[n-1]
		if next.version == last.version && next.renewed == last.renewed {
			return
		}
		s.seconds = next.at.Sub(last.at).Seconds()
		s.requests = next.requests - last.requests
		if next.requests < last.requests || next.clients < last.clients { // the gateway has restarted, which reset its counters
			s.requests, recent = next.requests, nil
		}
	}
	for len(recent) > 0 && next.at.Sub(recent[0].at) > rateSpan {
		recent = recent[1:]
	}
	l.recent[from.ID] = append(recent, next)
	if !from.CanTakeOver() {
		return
	}
	for key, series := range l.series[from.Place] {
		if amount, weight, known := s.of(key.Metric); known {
			series.add(from.ID, amount, weight)
		}
	}
}

func readingOf(r members.Report) reading {
	of := func(o stats.Outcome) uint64 { return r.Arrivals[string(o)] }
	clients := of(stats.OutcomeHere) + of(stats.OutcomeRelayed) + of(stats.OutcomeRefused)
	return reading{at: r.LastSeen, version: r.Version, renewed: r.Renewed, requests: clients + of(stats.OutcomeRelayedIn), clients: clients}
}

// sample describes the interval between two reports of a gateway.
type sample struct {
	metrics  map[string]float64
	requests uint64
	seconds  float64 // the length of the interval; 0 for a gateway's first report
}

// of returns the amount and weight that the sample adds to a metric's tally.
func (s *sample) of(metric string) (amount, weight float64, known bool) {
	switch metric {
	case autoscale.Requests:
		return float64(s.requests), 0, s.seconds > 0
	case autoscale.RequestsPerSecond:
		return float64(s.requests), s.seconds, s.seconds > 0
	}
	amount, known = s.metrics[metric]
	return amount, 1, known && amount >= 0 && amount < maxAmount
}

// maxAmount is far above any real gateway metric, and low enough that sums cannot
// overflow.
const maxAmount = 1e15

// Samples returns the series of gateway metrics that a location's autoscale setting
// uses, without the grain in progress.
// It includes a grain that has ended since the last call of Collect.
func (l *Tracker) Samples(place routing.LocationName, now time.Time) autoscale.Samples {
	l.mu.Lock()
	defer l.mu.Unlock()
	out := autoscale.Samples{}
	for key, s := range l.series[place] {
		s = s.clone()
		s.advance(now)
		out[key] = s.Cells
	}
	return out
}

// Since returns, for each series of a location, the time from which this node has
// collected all reported samples.
func (l *Tracker) Since(place routing.LocationName) map[autoscale.Series]time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	out := map[autoscale.Series]time.Time{}
	for key, s := range l.series[place] {
		out[key] = s.Since
	}
	return out
}

// ClientRates returns the current rate of client requests per second for each location.
// Gateways without recent reports are omitted, and so is a location that has only such
// gateways.
func (l *Tracker) ClientRates() map[routing.LocationName]float64 {
	return l.clientRates(l.opts.Peers.Registered())
}

func (l *Tracker) clientRates(registered []members.Registration) map[routing.LocationName]float64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	out := map[routing.LocationName]float64{}
	for _, r := range registered {
		recent := l.recent[r.ID]
		if len(recent) < 2 {
			continue
		}
		first, last := recent[0], recent[len(recent)-1]
		if seconds := last.at.Sub(first.at).Seconds(); seconds > 0 {
			out[r.Place] += float64(last.clients-first.clients) / seconds
		}
	}
	return out
}
