package load

import (
	"path/filepath"
	"runtime"
	"time"

	"github.com/prometheus/procfs"
)

// meter measures CPU and memory utilization. It reads /proc and cgroups.
type meter struct {
	proc   *procfs.FS // nil if /proc is not available
	groups cgroups
	time   func() (used time.Duration, known bool) // returns the CPU time of this process

	at     time.Time // when the CPU times were last read; zero before the first reading
	before map[string]usage
}

// usage is the CPU time that a process, cgroup or machine has used, and the number of
// processors available to it.
type usage struct {
	used       time.Duration
	processors float64
}

// newMeter returns a meter that reads /proc and cgroups under root.
func newMeter(root string) *meter {
	m := &meter{time: processTime}
	if proc, err := procfs.NewFS(filepath.Join(root, "proc")); err == nil {
		m.proc, m.groups = &proc, findCgroups(root, proc)
	}
	return m
}

// cpu returns the CPU utilization since the last call, in percent. It is the highest of
// the utilizations of this process, each cgroup with a limit, and the whole machine,
// because whichever is saturated first slows requests down.
func (m *meter) cpu(now time.Time) (percent float64, known bool) {
	is, elapsed := m.usages(), now.Sub(m.at).Seconds()
	for name, u := range is {
		was, had := m.before[name]
		if !had || u.used < was.used || elapsed <= 0 {
			continue
		}
		percent, known = max(percent, 100*(u.used-was.used).Seconds()/elapsed/u.processors), true
	}
	m.at, m.before = now, is
	return min(percent, 100), known
}

// usages reads the CPU times of this process, the machine and each cgroup with a limit.
func (m *meter) usages() map[string]usage {
	out := map[string]usage{}
	own, ownKnown := m.time()
	if ownKnown {
		out["process"] = usage{own, float64(runtime.NumCPU())}
	}
	if m.proc == nil {
		return out
	}
	if s, err := m.proc.Stat(); err == nil && len(s.CPU) > 0 {
		t := s.CPUTotal
		busy := t.User + t.Nice + t.System + t.IRQ + t.SoftIRQ + t.Steal // User and Nice include guests
		out["machine"] = usage{time.Duration(busy * float64(time.Second)), float64(len(s.CPU))}
	}
	for i, dir := range m.groups.cpu {
		processors, used, known := m.groups.cpuOf(i)
		if !known { // use this process's CPU time as a lower bound
			used, known = own, ownKnown
		}
		if known && processors > 0 {
			out[dir] = usage{used, processors}
		}
	}
	return out
}

// memory returns the memory utilization in percent: the highest among the cgroups that
// have a limit, or that of the machine if none has.
func (m *meter) memory() (percent float64, known bool) {
	if m.proc == nil {
		return 0, false
	}
	all, err := m.proc.Meminfo()
	if err != nil || all.MemTotalBytes == nil || all.MemAvailableBytes == nil || *all.MemTotalBytes == 0 {
		return 0, false
	}
	total := *all.MemTotalBytes
	for _, dir := range m.groups.memory {
		if used, limit, limited := memoryOf(dir, total); limited {
			percent, known = max(percent, percentOf(used, limit)), true
		}
	}
	if !known {
		percent = percentOf(total-min(total, *all.MemAvailableBytes), total)
	}
	return min(percent, 100), true
}

// percentOf returns part as a percentage of whole.
func percentOf(part, whole uint64) float64 { return 100 * float64(part) / float64(whole) }
