package scaling

import (
	"context"
	"fmt"
	"time"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/internal/autoscale/driver"
	"meridian/internal/text/shorten"
	"meridian/node/base/members/nodereport"
	"meridian/node/base/replica"
	"meridian/node/state/snapshot"
)

const (
	// byRules is the author recorded on scaling requests that autoscale rules make.
	byRules = "autoscale"
	// maxFailures is the number of consecutive failed attempts after which rules may
	// replace a pending request and status reports a problem.
	maxFailures = 3
	// startTime is how long new units may take to start. If the driver cannot count units,
	// the location is assumed to have the requested number for this long.
	startTime = 5 * time.Minute
	// countTime is how long a driver that can count units may take to reflect a completed
	// request.
	countTime = 15 * time.Second
)

// situation is the state of this node's location before an action.
type situation struct {
	request  *request // the latest request; nil if there has been none
	pending  bool     // the request has not been executed yet
	fresh    bool     // the request was executed so recently that the unit count may not reflect it
	present  int      // the number of units that the location is meant to have
	known    bool     // the driver reported that number
	isolated bool     // this node may be isolated from the others
}

func (s *Scaler) assess(ctx context.Context, d driver.Driver, l *snapshot.Live, r *roster) (is situation, err error) {
	here := s.opts.Location
	is.request, is.isolated = latestRequest(l, here), s.maybeIsolated(r)
	done, ago := s.done(is.request.id(), r.now)
	is.pending = is.request != nil && !done && !r.applied(here, is.request.ID) && !r.superseded(here, is.request)
	is.present, is.known, err = d.Units(ctx)
	is.fresh = done && (ago < countTime || !is.known && ago < startTime)
	if !is.known && is.fresh {
		is.present = is.request.to
	}
	if is.present, err = r.unitCount(here, is.present, is.known || is.fresh, err); err != nil {
		return is, fmt.Errorf("counting units: %w", err)
	}
	return is, nil
}

// act performs one action. It either executes the latest request if that is still
// pending, or evaluates the rules and makes a new request. It returns how long to wait
// before the next action.
func (s *Scaler) act(ctx context.Context, d driver.Driver, l *snapshot.Live, r *roster, a *attempt) (pause time.Duration, err error) {
	is, err := s.assess(ctx, d, l, r)
	if err != nil {
		return 0, err
	}
	s.setUnits(is.present)
	s.removeScaledAway(l, r, &is)
	if !is.pending || a.failed >= maxFailures {
		f := s.evaluate(ctx, l, &is)
		s.mu.Lock()
		f.trackMissing(s.evaluation)
		s.evaluation = f
		s.mu.Unlock()
		if f.wantsChange(is.request, is.pending, is.fresh) {
			return 0, s.requestByRules(f, &is)
		}
	}
	answer := ""
	switch {
	case !is.pending, is.isolated && is.request.By == byRules:
		return evaluateEvery, nil
	case !is.known || is.present != is.request.to || a.unfinished(is.request.ID):
		a.begun = is.request.ID
		if answer, err = d.Scale(ctx, s.task(l, is.request, is.present)); err != nil {
			return 0, err
		}
	}
	a.begun = intent.ID{}
	s.finish(l, is.request, is.present, answer)
	return 0, nil
}

// setUnits records the number of units that the location is meant to have.
func (s *Scaler) setUnits(units int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.units = &units
}

// task converts a request to the form that drivers and webhooks use.
func (s *Scaler) task(l *snapshot.Live, o *request, present int) driver.Request {
	out := driver.Request{
		ID: o.ID.String(), Location: string(s.opts.Location), Display: s.opts.Display, Service: l.Service.Name,
		From: present, To: o.to, By: o.By, Reason: o.Reason, At: o.at,
	}
	if covered := l.Service.Autoscale[s.opts.Location]; covered != nil && o.By == byRules {
		out.Setting = covered.Setting.Name
	}
	return out
}

// finish records that a request has been executed. It saves that fact, reports it to
// the other nodes, and notifies the setting's webhooks.
func (s *Scaler) finish(l *snapshot.Live, o *request, before int, answer string) {
	s.mu.Lock()
	s.units, s.driverOutput = &o.to, shorten.To(answer, nodereport.MaxScalingText)
	s.mu.Unlock()
	s.actions.WithLabelValues(resultDone).Inc()
	s.opts.Logger.Info("location scaled", "location", string(s.opts.Location), "from", before, "to", o.to, "by", o.By, "answer", answer)
	s.markApplied(o.ID)
	s.opts.SendReport()
	if covered := l.Service.Autoscale[s.opts.Location]; covered != nil {
		s.notify(covered.Webhooks, s.task(l, o, before))
	}
}

// requestByRules requests the number of units that the rules have decided on, unless
// another request has arrived in the meantime.
func (s *Scaler) requestByRules(f *evaluation, is *situation) error {
	here := s.opts.Location
	if latestRequest(s.opts.Snapshots.Load(), here).id() != is.request.id() {
		return nil
	}
	why := sanitizeReason(f.Why)
	state := is.request.nextCooldowns(f.Rule, f.at)
	state.Reservation = f.reservation
	c, err := command(here, f.present, f.Units, state, byRules, why, is.request.history(is.pending))
	if err != nil {
		return err
	}
	change, err := s.submit(s.opts.Group.Context(), c)
	if err != nil {
		return fmt.Errorf("requesting %s: %w", api.Counted(f.Units, "unit"), err)
	}
	if s.opts.Audit == nil {
		return nil
	}
	if err := s.opts.Audit(api.AuditEntry{
		At: change.At, Principal: byRules, Operation: "autoscale", Target: change.Object, Reason: why, Outcome: "done", Change: change.ID,
		Set: change.Property + "=" + change.Value,
	}); err != nil {
		s.opts.Logger.Error("audit entry not written", "error", err)
	}
	return nil
}

// submit writes an override without waiting for the other nodes.
func (s *Scaler) submit(ctx context.Context, c intent.Command) (api.Change, error) {
	o := api.ChangeOptions{By: c.By, Reason: c.Reason, Wait: api.WaitNone, Timeout: replica.NodeTimeout}
	return s.opts.Override(ctx, []intent.Command{c}, o)
}

// markApplied records and saves that a request has been executed.
func (s *Scaler) markApplied(id intent.ID) {
	s.mu.Lock()
	s.applied, s.learned = id, time.Now()
	s.mu.Unlock()
	s.opts.State.SaveOrRetry(stateFile, stored{id}, 0)
}

// done reports whether this node knows that a request has been executed, and how long
// ago it found out.
func (s *Scaler) done(id intent.ID, now time.Time) (done bool, ago time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return id != intent.ID{} && s.applied == id, now.Sub(s.learned)
}
