package scaling

import (
	"context"
	"fmt"
	"time"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/internal/autoscale/driver"
	"meridian/node/current"
	"meridian/node/delivery"
	"meridian/node/replica"
)

const (
	// byRules is the name under which rules give orders.
	byRules = "autoscale"
	// failing is how many attempts in a row have to fail before rules may replace an
	// order that is open, and before status reports it.
	failing = 3
	// startTime is how long units may take to start after an order. Until then it
	// counts as fresh: the number that was ordered is what the location has, where the
	// driver cannot count.
	startTime = 5 * time.Minute
	// countTime is how long a driver that can count may take to show what was ordered.
	countTime = 15 * time.Second
)

// situation is how this node finds its location before it acts.
type situation struct {
	order   *ordered // the latest; nil: there was none
	open    bool     // it is not carried out yet
	fresh   bool     // it was carried out so recently that the count may not show it
	present int      // units that the location is meant to have
	known   bool     // by the driver
	alone   bool     // this node may be the one that is cut off
}

func (s *Scaling) look(ctx context.Context, d driver.Driver, l *current.Live, r *roster) (is situation, err error) {
	here := s.Config.Location
	is.order, is.alone = orderFor(l, here), s.cutOff(r)
	done, ago := s.done(is.order.id(), r.now)
	is.open = is.order != nil && !done && !r.applied(here, is.order.ID) && !r.superseded(here, is.order)
	is.present, is.known, err = d.Units(ctx)
	is.fresh = done && (ago < countTime || !is.known && ago < startTime)
	if !is.known && is.fresh {
		is.present = is.order.to
	}
	if is.present, err = r.counted(here, is.present, is.known || is.fresh, err); err != nil {
		return is, fmt.Errorf("counting units: %w", err)
	}
	return is, nil
}

// act does one thing: it carries out the latest order if nobody has yet, or has
// the rules give another one. It returns when to look again.
func (s *Scaling) act(ctx context.Context, d driver.Driver, l *current.Live, r *roster, a *attempt) (pause time.Duration, err error) {
	is, err := s.look(ctx, d, l, r)
	if err != nil {
		return 0, err
	}
	s.count(is.present)
	s.removeScaledAway(l, r, &is)
	if !is.open || a.failed >= failing {
		f := s.evaluate(ctx, l, &is)
		s.mu.Lock()
		f.follow(s.found)
		s.found = f
		s.mu.Unlock()
		if f.wants(is.order, is.open, is.fresh) {
			return 0, s.give(f, &is)
		}
	}
	answer := ""
	switch {
	case !is.open, is.alone && is.order.By == byRules:
		return evaluateEvery, nil
	case !is.known || is.present != is.order.to || a.unfinished(is.order.ID):
		a.begun = is.order.ID
		if answer, err = d.Scale(ctx, s.task(l, is.order, is.present)); err != nil {
			return 0, err
		}
	}
	a.begun = intent.ID{}
	s.finish(l, is.order, is.present, answer)
	return 0, nil
}

// count records how many units the location is meant to have.
func (s *Scaling) count(units int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.units = &units
}

// task is an order as drivers and notifications have it.
func (s *Scaling) task(l *current.Live, o *ordered, present int) driver.Order {
	out := driver.Order{
		ID: o.ID.String(), Location: string(s.Config.Location), Display: s.Config.Display, Service: l.Service.Name,
		From: present, To: o.to, By: o.By, Reason: o.Reason, At: o.at,
	}
	if covered := l.Service.Autoscale[s.Config.Location]; covered != nil && o.By == byRules {
		out.Setting = covered.Setting.Name
	}
	return out
}

// finish records that an order is carried out: on disk, at the other nodes, and
// at the webhooks of the setting.
func (s *Scaling) finish(l *current.Live, o *ordered, before int, answer string) {
	s.mu.Lock()
	s.units, s.answer = &o.to, replica.Cut(answer, replica.MaxScalingText)
	s.mu.Unlock()
	s.actions.WithLabelValues(resultDone).Inc()
	s.Log.Info("location scaled", "location", string(s.Config.Location), "from", before, "to", o.to, "by", o.By, "answer", answer)
	s.learn(o.ID)
	s.spread()
	if covered := l.Service.Autoscale[s.Config.Location]; covered != nil {
		s.notify(covered.Webhooks, s.task(l, o, before))
	}
}

// give orders the number that rules want, unless somebody has given another order
// meanwhile.
func (s *Scaling) give(f *found, is *situation) error {
	here := s.Config.Location
	if orderFor(s.current.Load(), here).id() != is.order.id() {
		return nil
	}
	why := sentence(f.Why)
	c, err := command(here, f.present, f.Units, is.order.nextCooldowns(f.Rule, f.at), byRules, why, is.order.past(is.open))
	if err != nil {
		return err
	}
	change, err := s.orders.Order(s.Running(), []intent.Command{c}, api.Terms{By: byRules, Reason: why, Wait: api.WaitNone, Timeout: delivery.NodeTime})
	if err != nil {
		return fmt.Errorf("ordering %s: %w", api.Counted(f.Units, "unit"), err)
	}
	if s.Audit == nil {
		return nil
	}
	if err := s.Audit(api.AuditEntry{
		At: change.At, Principal: byRules, Operation: "autoscale", Target: change.Object, Reason: why, Outcome: "done", Change: change.ID,
		Set: change.Property + "=" + change.Value,
	}); err != nil {
		s.Log.Error("audit entry not written", "error", err)
	}
	return nil
}

// learn remembers that an order is carried out.
func (s *Scaling) learn(id intent.ID) {
	s.mu.Lock()
	s.applied, s.learned = id, time.Now()
	s.mu.Unlock()
	s.Saved(stateBlob, s.Save(stateBlob, stored{id}))
}

// done reports whether this node knows that an order is carried out, and how long
// ago it learned that.
func (s *Scaling) done(id intent.ID, now time.Time) (done bool, ago time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return id != intent.ID{} && s.applied == id, now.Sub(s.learned)
}
