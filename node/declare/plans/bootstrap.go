package plans

import (
	"errors"

	"github.com/prometheus/client_golang/prometheus"

	"meridian/cluster/intent"
	"meridian/internal/catalogue"
	"meridian/node/base/planhead"
	"meridian/node/base/statefile"
	"meridian/node/declare/plans/crashloop"
	"meridian/node/declare/plans/planstore"
	"meridian/node/declare/plans/primary"
	"meridian/node/state/snapshot"
)

// Bootstrap chooses the plan that the node starts with.
type Bootstrap struct {
	o         *Options
	history   *planstore.History
	lastGood  *planstore.LastGood
	role      *primary.Role
	file      *serviceFile
	checks    *checker
	activator *Activator
	loads     *prometheus.CounterVec

	initial    Initial
	replaced   *snapshot.Generation // the saved plan, until Open returns
	fileUnread bool                 // Open has left the service document of a standalone node to Plans.Start
}

// Initial is the plan that a node starts with.
type Initial struct {
	*snapshot.Generation // nil if the node has no plan yet
	Durable              bool
	Rejected             string // the reason why the service document was rejected, if it was
}

// Open loads the plan that the node starts with. That is the service document if it can
// be used, and otherwise the last good plan.
func (bs *Bootstrap) Open() error {
	bs.history.Load()
	bs.file.loadKnown()
	bs.o.Crashes.AnnounceCrash()
	err := bs.loadInitial()
	if err != nil && bs.o.Crashes.AllowRetry() { // there is no other plan to start with
		err = bs.loadInitial()
	}
	if g := bs.initial.Generation; g != nil && !bs.o.Clustered && !g.Provisional() {
		var d *submission
		if b := bs.file.lastRead.Load(); b != nil && b.Hash == g.Version.Hash {
			d = fileSubmission(bs.o, b)
		}
		if _, recorded := bs.history.Find(g.Version); !recorded {
			v := g.Version
			h := planhead.Head{Term: v.Term, Seq: v.Seq, Hash: v.Hash, At: g.Applied.UTC(), By: byFile}
			bs.history.Record(bs.replaced, g, h)
		}
		bs.file.merger.record(d, g.Version.Seq)
	}
	bs.replaced = nil
	return err
}

func (bs *Bootstrap) loadInitial() error {
	kept, keptErr := bs.lastGood.Read()
	if keptErr != nil {
		bs.o.Logger.Error("last known good plan not usable", "error", keptErr)
		bs.o.State.ReportDamage(statefile.Plan, keptErr.Error())
	}
	good, goodErr := bs.lastGood.Compile(kept)
	if good != nil && good.Provisional() && !bs.o.Clustered { // a standalone node is its own primary
		good = good.WithVersion(bs.role.NextVersion(), good.Source)
	}
	bs.replaced, bs.fileUnread = good, !bs.o.Clustered && bs.file.needsMerge(good)
	if good != nil && (bs.o.Clustered && bs.o.Heads.Known() || bs.fileUnread) {
		// Plans.Follow or Plans.Start checks later whether the service document has changed.
		bs.initial = Initial{Generation: good, Durable: bs.lastGood.Persist(good)}
		bs.loads.WithLabelValues("loaded").Inc()
		return nil
	}
	g, err := bs.compileDocument(good)
	if bs.lacksDocument(good, err) {
		return bs.startWithoutDocument(good)
	}
	if err == nil {
		err = bs.checks.holdAtStart(good, g)
	}
	if err == nil {
		bs.activator.logWarnings(g)
		bs.initial = Initial{Generation: g, Durable: bs.lastGood.Persist(g)}
		bs.activator.addToTimeline(good, g, "")
		bs.loads.WithLabelValues("loaded").Inc()
		return nil
	}
	bs.loads.WithLabelValues("rejected").Inc()
	if good == nil {
		return errors.Join(err, keptErr, goodErr)
	}
	bs.o.Logger.Error("service document rejected, using saved plan", "file", bs.o.File, "serial", good.Serial, "error", err)
	bs.initial = Initial{good, bs.lastGood.Persist(good), Reason(err)}
	bs.o.Event(catalogue.PlanRejected, "plan", "%s was rejected, so this node is serving its saved plan %d: %s", bs.o.File,
		good.Serial, bs.initial.Rejected)
	return nil
}

// lacksDocument reports whether the node must start without its service document. One that has
// killed a node without a saved plan counts as missing, because other nodes can send it a plan.
func (bs *Bootstrap) lacksDocument(saved *snapshot.Generation, err error) bool {
	return errors.Is(err, errNoDocument) || saved == nil && bs.o.Clustered && crashloop.IsCrash(err)
}

// TakeInitial returns the plan that Open loaded and releases it, so it can be called
// only once.
func (bs *Bootstrap) TakeInitial() Initial {
	first := bs.initial
	bs.initial = Initial{}
	return first
}

// startWithoutDocument starts with the saved plan if there is one. Otherwise the node
// has no plan until another node provides it.
func (bs *Bootstrap) startWithoutDocument(good *snapshot.Generation) error {
	if good == nil && bs.o.Pinned && !bs.o.HadPlan {
		return errors.New("cluster.trust is pinned, but this node has no plan yet, so it cannot trust any other node. " +
			"For the first start, either give it a service document that lists nodeKeys (service: FILE) or set trust: any")
	}
	if good == nil {
		bs.o.Logger.Warn("plan not received yet")
		return nil
	}
	bs.initial.Generation = good.WithVersion(intent.PlanVersion{}, good.Source)
	return nil
}

// compileDocument compiles the service document at start-up. It keeps the saved plan's
// version if the content is the same, and takes the next version otherwise.
func (bs *Bootstrap) compileDocument(good *snapshot.Generation) (*snapshot.Generation, error) {
	if bs.o.File == "" {
		return nil, errNoDocument
	}
	b, err := bs.file.read()
	if err != nil {
		return nil, err
	}
	v, same := bs.role.NextVersion(), good != nil && b.Hash == good.Version.Hash
	if bs.o.Clustered {
		v = intent.PlanVersion{} // provisional, because another node may have committed a plan
	} else if same {
		v = good.Version
	}
	if same {
		return good.WithVersion(v, bs.o.File), nil
	}
	return bs.o.Compiler.Compile(b, bs.o.File, v, good)
}
