package healthprobe

import (
	"cmp"
	"hash/fnv"
	"time"

	"meridian/routing"
)

// firstSpread is the period over which the first probes are spread after startup. It is
// short enough to learn the targets' health quickly, but avoids probing all of them
// simultaneously.
const firstSpread = 2 * time.Second

// maxFirstProbes is how many different probes a server gets within firstSpread. The others wait for their slots.
const maxFirstProbes = 40

// firstProbes counts the extra probes of the targets that were started recently.
type firstProbes struct {
	since    time.Time
	byServer map[string]map[TargetID]bool
}

// admit reports whether a target may be probed before its first slot.
func (f *firstProbes) admit(t *Target, now time.Time) bool {
	server, id := t.Host, cmp.Or(t.Shared, t.ID)
	if t.Addr.IsValid() {
		server = t.Addr.String()
	}
	if now.Sub(f.since) > firstSpread {
		f.since, f.byServer = now, map[string]map[TargetID]bool{}
	}
	if f.byServer[server] == nil {
		f.byServer[server] = map[TargetID]bool{}
	}
	if len(f.byServer[server]) < maxFirstProbes {
		f.byServer[server][id] = true
	}
	return f.byServer[server][id]
}

// slotGrid is the spacing of the times at which a node probes, so that it wakes once for several targets.
const slotGrid = 20 * time.Millisecond

// schedule is the fixed timetable of one target on one node. Slots are aligned to the
// wall clock, one per interval, and offset by a hash of the node and the target. Nodes
// therefore probe a target at different times, and the offset survives a restart. The
// wall clock is read only once; after that, the schedule uses durations.
type schedule struct {
	interval time.Duration
	slot     time.Time // the next slot
	early    time.Time // an extra probe before the first slot; zero for none
}

// newSchedule returns the schedule of a target. All batched targets of a node are probed at
// the same point within a second, because waking an idle process costs as much as a probe.
// That suits gateways, which are few and on different hosts.
func newSchedule(node string, id TargetID, interval time.Duration, batched bool, now time.Time) schedule {
	h := fnv.New64a()
	h.Write([]byte(node))
	offset := time.Duration(routing.Mix(h.Sum64()) % uint64(time.Second))
	h.Write([]byte{0})
	h.Write([]byte(id))
	sum := routing.Mix(h.Sum64())
	phase := time.Duration(sum % uint64(interval))
	grid := slotGrid
	if batched {
		grid = time.Second
	}
	phase = (phase.Truncate(grid) + offset%grid) % interval
	past := time.Duration(now.UnixNano()) % interval
	s := schedule{interval: interval, slot: now.Add((phase - past + interval) % interval)}
	if spread := min(interval, firstSpread); s.slot.Sub(now) > spread {
		s.early = now.Add(time.Duration(routing.Mix(sum) % uint64(spread)))
	}
	return s
}

// next returns the time of the next probe. A slot that was missed by up to half an
// interval, as happens after a timeout of a whole interval, is used immediately. Older
// slots are skipped. An extra probe is followed by another probe after at least half an
// interval, and at most a whole one, on which DetectionRange relies.
func (s *schedule) next(now time.Time) time.Time {
	extra := s.early
	s.early = time.Time{}
	if !extra.Before(now) {
		s.skipTo(extra.Add(s.interval / 2))
		if gap := s.slot.Sub(extra); gap > s.interval {
			s.early = extra.Add(gap / 2)
		}
		return extra
	}
	s.skipTo(now.Add(-s.interval / 2))
	at := s.slot
	s.slot = s.slot.Add(s.interval)
	if at.Before(now) {
		return now
	}
	return at
}

// skipTo moves the next slot to t or later.
func (s *schedule) skipTo(t time.Time) {
	if behind := t.Sub(s.slot); behind > 0 {
		missed := (int64(behind) + int64(s.interval) - 1) / int64(s.interval)
		s.slot = s.slot.Add(time.Duration(missed * int64(s.interval)))
	}
}
