package drill

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"meridian/routing"
)

// RecoveryCheck is recorded as the actor if a drill is aborted because its clients did not recover.
const RecoveryCheck = "recovery check"

const recoveryMethod = "the time from which each service's requests succeeded as before the drill, " +
	"without the location's backends"

// relayedAdvice follows the names of the services that have whyRelayed.
const relayedAdvice = "No client reached the standby directly, so they might all fail in a real loss. " +
	"Check that clients can connect to the standby, and repeat the drill for several TTLs " +
	"with clients that follow DNS"

// These are the reasons why a service has not recovered.
const (
	whyFailed   = "its requests failed"
	whyRejected = "its requests were rejected, redirected or abandoned, or their TLS handshakes failed"
	whyLocal    = "it was still served by the backends in the drilled location"
	whyLate     = "its clients kept arriving at the drilled location"
	whyVanished = "its clients got no response from another location"
	whyRelayed  = "were only relayed"
)

// Clients says whether clients were served without the drilled location. Reports of earlier releases have none.
type Clients struct {
	// Verdict is empty if there was no traffic to judge.
	Verdict   Verdict `json:"verdict,omitempty"`
	Why       string  `json:"why,omitempty"`
	Recovered Moment  `json:"recovered,omitzero"`
}

// recovery is the result of one service.
type recovery struct {
	service routing.ProfileName
	verdict Verdict // empty if there was no traffic to judge
	why     string
	at      Stamp // the end of the last bad requests
	stopped bool  // its clients moved, and later stopped sending
	stayed  bool  // its clients kept using the drilled location's gateways
}

func (r recovery) String() string {
	if r.verdict == NotMet {
		return fmt.Sprintf("%s did not recover, because %s", r.service, r.why)
	}
	if r.why == whyRelayed {
		return fmt.Sprintf("the requests for %s %s", r.service, r.why)
	}
	return fmt.Sprintf("no request for %s was seen to succeed elsewhere", r.service)
}

// failure returns the end of the last bad requests, and a reason if they have not ended.
// Every other reason takes precedence over whyLocal, which does not hurt clients.
func (s *serviceTraffic) failure() (end Stamp, why string) {
	all, partly := s.between(min(s.To, s.From+inFlight), s.To), s.timeline.Spec.Portion() < 1
	for _, kind := range []struct {
		column int
		why    string
	}{{colLocal, whyLocal}, {colFailed, whyFailed}, {colRejected, whyRejected}} {
		if kind.column == colLocal && partly && all[colServed] > all[colLocal]/10 {
			continue // pools keep using a location that has lost only a share of its clients
		}
		at, over := s.lastWorse(kind.column)
		nothingElse := !s.partial && why == "" && kind.column != colRejected && all[colServed]+all[colCached] == 0
		if over && nothingElse && all[kind.column] >= fewRequests {
			at, over = s.From+Stamp(s.peak(0, func(r results) float64 { return r[kind.column] })[colTime]), false
		}
		if !over {
			if why = kind.why; why != whyLocal {
				return at, why
			}
		}
		end = max(end, at)
	}
	at, over := s.lastRefused()
	if !over {
		return at, whyLate
	}
	return max(end, at), why
}

// judge returns the result of the service. counted is false if clients may have moved to servers without counts.
func (s *serviceTraffic) judge(counted bool) recovery {
	onlyScanners := s.before[colDoubtful]+s.before[colLate] > 0 && !s.expectsSuccesses()
	if all := s.between(s.From, s.To); onlyScanners && all.successes()+all[colFailed] == 0 && !s.partial {
		return recovery{service: s.name}
	}
	out := recovery{service: s.name, verdict: NotMet}
	if out.at, out.why = s.failure(); out.why != "" && out.why != whyLocal {
		return out
	}
	missing, resolving := s.absence()
	if counted && missing && resolving && !s.arrived() {
		out.at, out.why = s.To, whyVanished
	}
	if out.why != "" {
		return out
	}
	out.verdict, out.stopped = s.evidence(out.at, counted), missing && !resolving && s.arrived()
	return s.requireDirect(out)
}

// requireDirect keeps a service from passing with relayed requests alone.
func (s *serviceTraffic) requireDirect(out recovery) recovery {
	if out.verdict == Met {
		if out.stayed = s.stayed(); !s.reachedStandby(out.stayed) {
			out.verdict, out.why = NotMeasurable, whyRelayed
		}
	}
	return out
}

// reachedStandby reports whether clients connected to the standby themselves, which relayed requests do not prove.
// A quiet service may send nothing after its DNS answers have expired, so those of other services count for it.
func (s *serviceTraffic) reachedStandby(stayed bool) bool {
	return s.direct && !(stayed && s.onlyRelayed())
}

// expectsSuccesses reports whether the service had successes, or an earlier drill may have prevented them.
func (s *serviceTraffic) expectsSuccesses() bool {
	return s.before.successes() > 0 || s.timeline.PreviousEnd > s.From-rateBaseline
}

// usedLocation reports whether any request reached the drilled location's gateways or backends.
func (s *serviceTraffic) usedLocation() bool {
	all := s.between(s.From, s.To)
	return s.before[colDrilled]+s.before[colLocal]+all[colDrilled]+all[colLocal] > 0
}

// evidence judges a service that has not clearly failed since the given time.
func (s *serviceTraffic) evidence(since Stamp, counted bool) Verdict {
	all, rest := s.between(s.From, s.To), s.between(since, s.To)
	hadClients := s.steady*all[colTime] >= minChange || all[colLate] >= minChange || all[colFailed] > 0
	hadClients = hadClients || s.expectsSuccesses() && all[colRejected] >= minChange
	share := s.timeline.Spec.Portion()
	moved := share == 1 || rest.rate(colDrilled) <= s.before.rate(colDrilled)*(1-share/2) || s.before[colServed] == 0
	switch {
	case s.usedLocation() && moved && rest[colServed] > 0:
		return Met
	case counted && hadClients && rest[colServed]+rest[colCached] == 0:
		return NotMeasurable
	}
	return ""
}

// expectedMove returns when clients that keep a DNS answer for the given time should have left.
func (t *Timeline) expectedMove(cached time.Duration) Stamp {
	if _, slowest := DetectionRange(t.Monitors); t.Spec.Mode == Outage {
		cached += slowest
	}
	return t.earliest(Applied).At + Stamp(cached.Milliseconds())
}

// expectedRecovery is like expectedMove, but knows that no request should fail in a drain.
func (t *Timeline) expectedRecovery(cached time.Duration) Stamp {
	if t.Spec.Mode == Drain {
		cached = 0
	}
	return t.expectedMove(cached)
}

// recoveries judges each service that has an endpoint or traffic in the location, in alphabetical order.
func (t *Timeline) recoveries() (out []recovery) {
	all, known := t.traffic()
	if !known {
		return nil
	}
	services := map[routing.ProfileName][]resultRow{}
	for _, l := range all.logs {
		maps.Copy(services, l.Results)
	}
	partial, expiry := len(t.absentGateways()) > 0, t.expectedMove(t.Spec.Context.TTL)
	counted := !partial && len(t.incomplete(t.spans())) == 0 && !t.sentToUncounted(all)
	drilled := t.profiles()
	direct := !counted || all.during(TotalRequests) > all.in(t.Spec.Location).during(TotalRequests)
	for _, name := range slices.Sorted(maps.Keys(services)) {
		s := serviceTraffic{
			Period: Period{all.from, all.to}, timeline: t, name: name, partial: partial, expiry: expiry, direct: direct,
		}
		s.load()
		if s.usedLocation() || slices.ContainsFunc(drilled, func(p ProfileResult) bool { return p.Profile == name }) {
			out = append(out, s.judge(counted))
		}
	}
	return out
}

// Overdue describes a service whose clients should be served by now and are not, or returns "". last is the
// time of its latest bad request. cached is the longest time for which clients keep a DNS answer.
func (t *Timeline) Overdue(cached time.Duration) (why string, last Stamp) {
	const grace = 3 * oneSecond
	for _, r := range t.recoveries() {
		due := t.expectedRecovery(t.Spec.Context.TTL)
		if r.why == whyLate || r.why == whyVanished {
			due = t.expectedMove(cached)
		}
		if r.verdict == NotMet && r.why != whyLocal && r.at > max(last, due+grace) {
			why, last = r.String(), r.at
		}
	}
	return why, last
}

// judgeClients sets r.Clients, and corrects the results of the profiles.
func (r *Report) judgeClients(t *Timeline, services []recovery) {
	all, _ := t.traffic()
	hadTime := r.Outcome.Cause == Expired || all.to >= t.expectedRecovery(t.Spec.Context.TTL)
	by, at := map[Verdict][]string{}, all.from
	for _, s := range services {
		if s.verdict == NotMet && !hadTime {
			s.verdict = NotMeasurable
		}
		by[s.verdict], at = append(by[s.verdict], s.String()), max(at, s.at-oneSecond/2) // the middle of its sample
		i := slices.IndexFunc(r.Profiles, func(p ProfileResult) bool { return p.Profile == s.service })
		if s.verdict == NotMet && i >= 0 && r.Profiles[i].Result == Moved {
			r.Profiles[i].Result, r.Profiles[i].Why = NotRecovered, s.why
		}
	}
	if all.during(TotalRequests) > 0 {
		by[NotMeasurable] = append(by[NotMeasurable], t.absentGateways()...)
	}
	r.Profiles, r.Clients = worstFirst(r.Profiles), r.worstOf(by, at)
	r.explainRelays(services)
}

// explainRelays says what the drill could not show, because clients stayed and were relayed.
func (r *Report) explainRelays(services []recovery) {
	relayed := slices.ContainsFunc(services, func(s recovery) bool { return s.why == whyRelayed })
	stayed := slices.ContainsFunc(services, func(s recovery) bool { return s.stayed })
	switch {
	case r.Clients.Verdict == NotMeasurable && relayed:
		r.Clients.Why += ". " + relayedAdvice
	case r.Clients.Verdict == Met && stayed:
		r.Notes = append(r.Notes, "Clients were still being relayed at the end of the drill. "+
			"Other clients reached the standby directly, but the drill does not show that these would.")
	}
}

// worstOf combines the results of the services, which are given as texts.
func (r *Report) worstOf(by map[Verdict][]string, recovered Stamp) *Clients {
	if r.Outcome.By == RecoveryCheck && by[NotMet] == nil {
		by[NotMet] = []string{r.Outcome.Text}
	}
	for _, v := range []Verdict{NotMet, NotMeasurable} {
		if list := by[v]; len(list) > 0 {
			return &Clients{Verdict: v, Why: strings.Join(list[:min(len(list), namedProfiles)], "; ")}
		}
	}
	if by[Met] == nil {
		return &Clients{}
	}
	return &Clients{Verdict: Met, Recovered: knownMoment(r.Decided, recovered, "", recoveryMethod)}
}

func (r *Report) clients() *Clients { return cmp.Or(r.Clients, &Clients{}) }

// clientsClause is part of every hypothesis. A drill without one can fail by it, but cannot pass.
func (r *Report) clientsClause(hypothesis bool) (c Clause, applies bool) {
	c = Clause{
		Measure: clientsMeasure, Claim: "clients are served without the location",
		Verdict: r.clients().Verdict, Measured: r.clients().Why, How: recoveryMethod,
	}
	return c, c.Verdict == NotMet || c.Verdict == NotMeasurable && hypothesis
}

func (c *Clients) sentence() string {
	switch c.Verdict {
	case Met:
		return "Requests succeeded without the location's backends after " + duration(c.Recovered.After) + "."
	case NotMet:
		return "Clients were not served elsewhere: " + c.Why + "."
	case NotMeasurable:
		return "It is unknown whether clients were served elsewhere: " + c.Why + "."
	}
	return "Only DNS and health checks were measured, because no gateway saw HTTP requests move to other backends. " +
		"This drill does not show that the application works elsewhere."
}
