package load

import (
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// tree is a file system with /proc and cgroups.
type tree string

// put writes files, given as "path: content"; \n ends a line of it.
func (root tree) put(t *testing.T, files ...string) {
	t.Helper()
	for _, f := range files {
		name, content, _ := strings.Cut(f, ": ")
		at := filepath.Join(string(root), name)
		if err := os.MkdirAll(filepath.Dir(at), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(at, []byte(strings.ReplaceAll(content, `\n`, "\n")+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// machine has two processors, of which busy seconds were used, and 1000 kB of
// memory, of which 400 are free.
func machine(t *testing.T, busy float64) tree {
	t.Helper()
	root := tree(t.TempDir())
	root.put(t, "proc/42/stat: ", "proc/meminfo: MemTotal: 1000 kB\nMemFree: 100 kB\nMemAvailable: 400 kB")
	root.busy(t, busy)
	if err := os.Symlink("42", filepath.Join(string(root), "proc/self")); err != nil {
		t.Fatal(err)
	}
	return root
}

func (root tree) busy(t *testing.T, seconds float64) {
	t.Helper()
	ticks := int(seconds * 100)
	root.put(t, fmt.Sprintf("proc/stat: cpu %d 0 0 500 0 0 0 0 0 0\ncpu0 %d 0 0 250 0 0 0 0 0 0\ncpu1 0 0 0 250 0 0 0 0 0 0", ticks, ticks))
}

const (
	mountV2  = "31 27 0:28 / /sys/fs/cgroup rw shared:9 - cgroup2 cgroup2 rw,nsdelegate"
	mountCPU = "32 31 0:29 / /sys/fs/cgroup/cpu,cpuacct rw - cgroup cgroup rw,cpu,cpuacct"
	mountMem = "33 31 0:30 / /sys/fs/cgroup/memory rw - cgroup cgroup rw,memory"
)

// TestMeter simulates one second in which the machine uses 0.2 s of its two processors (10 %) and
// the process 0.01 s. The cgroup's usage varies by case.
func TestMeter(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name          string
		before, after []string
		cpu, memory   float64
	}{
		{"no cgroups", nil, nil, 10, 60},
		{"cgroup without limits", []string{
			"proc/42/cgroup: 0::/a.service", "proc/42/mountinfo: " + mountV2,
			"sys/fs/cgroup/a.service/cpu.max: max 100000", "sys/fs/cgroup/a.service/cpu.stat: usage_usec 5",
			"sys/fs/cgroup/a.service/memory.max: max", "sys/fs/cgroup/a.service/memory.current: 9999999",
		}, nil, 10, 60},
		{"half a processor, 100 kB", []string{
			"proc/42/cgroup: 0::/a.service", "proc/42/mountinfo: " + mountV2,
			"sys/fs/cgroup/a.service/cpu.max: 50000 100000", `sys/fs/cgroup/a.service/cpu.stat: usage_usec 1000000\nuser_usec 7`,
			"sys/fs/cgroup/a.service/memory.max: 102400", "sys/fs/cgroup/a.service/memory.current: 81920",
			`sys/fs/cgroup/a.service/memory.stat: anon 9\nfile 40960\ninactive_file 10240\nactive_file 20480`,
		}, []string{"sys/fs/cgroup/a.service/cpu.stat: usage_usec 1200000"}, 40, 50},
		{"limits of the group above", []string{
			"proc/42/cgroup: 0::/top.slice/a.service", "proc/42/mountinfo: " + mountV2,
			"sys/fs/cgroup/top.slice/a.service/cpu.max: max 100000", "sys/fs/cgroup/top.slice/a.service/cpu.stat: usage_usec 0",
			"sys/fs/cgroup/top.slice/cpu.max: 100000 100000", "sys/fs/cgroup/top.slice/cpu.stat: usage_usec 0",
			"sys/fs/cgroup/top.slice/memory.max: 102400", "sys/fs/cgroup/top.slice/memory.current: 92160",
		}, []string{"sys/fs/cgroup/top.slice/cpu.stat: usage_usec 700000"}, 70, 90},
		{"container that sees its own group", []string{
			"proc/42/cgroup: 0::/", "proc/42/mountinfo: " + mountV2,
			"sys/fs/cgroup/cpu.max: 200000 100000", "sys/fs/cgroup/cpu.stat: usage_usec 0",
			"sys/fs/cgroup/memory.max: 102400", "sys/fs/cgroup/memory.current: 10240",
		}, []string{"sys/fs/cgroup/cpu.stat: usage_usec 500000"}, 25, 10},
		{"version 1", []string{
			`proc/42/cgroup: 4:memory:/docker/ab\n3:cpu,cpuacct:/docker/ab\n0::/`, "proc/42/mountinfo: " + mountV2 + `\n` + mountCPU + `\n` + mountMem,
			"sys/fs/cgroup/cpu,cpuacct/docker/ab/cpu.cfs_quota_us: 100000", "sys/fs/cgroup/cpu,cpuacct/docker/ab/cpu.cfs_period_us: 100000",
			"sys/fs/cgroup/cpu,cpuacct/docker/ab/cpuacct.usage: 0", "sys/fs/cgroup/cpu,cpuacct/cpu.cfs_quota_us: -1",
			"sys/fs/cgroup/memory/docker/ab/memory.limit_in_bytes: 102400", "sys/fs/cgroup/memory/docker/ab/memory.usage_in_bytes: 51200",
			`sys/fs/cgroup/memory/docker/ab/memory.stat: inactive_file 1\ntotal_inactive_file 30720`,
			"sys/fs/cgroup/memory/memory.limit_in_bytes: 9223372036854771712", "sys/fs/cgroup/memory/memory.usage_in_bytes: 999999999",
		}, []string{"sys/fs/cgroup/cpu,cpuacct/docker/ab/cpuacct.usage: 300000000"}, 30, 20},
		{"version 1, container with the path of its host", []string{
			`proc/42/cgroup: 4:memory:/docker/ab\n3:cpu:/docker/ab\n2:cpuacct:/docker/ab`,
			`proc/42/mountinfo: 32 31 0:29 /docker/ab /sys/fs/cgroup/cpu rw - cgroup cgroup rw,cpu\n` +
				`33 31 0:30 /docker/ab /sys/fs/cgroup/cpuacct rw - cgroup cgroup rw,cpuacct\n` +
				`34 31 0:31 /docker/ab /sys/fs/cgroup/memory rw - cgroup cgroup rw,memory`,
			"sys/fs/cgroup/cpu/cpu.cfs_quota_us: 50000", "sys/fs/cgroup/cpu/cpu.cfs_period_us: 100000", "sys/fs/cgroup/cpuacct/cpuacct.usage: 0",
			"sys/fs/cgroup/memory/memory.limit_in_bytes: 102400", "sys/fs/cgroup/memory/memory.usage_in_bytes: 40960",
		}, []string{"sys/fs/cgroup/cpuacct/cpuacct.usage: 400000000"}, 80, 40},
		{"version 1, time not counted by the same groups", []string{
			`proc/42/cgroup: 3:cpu:/a\n2:cpuacct:/`,
			`proc/42/mountinfo: 32 31 0:29 / /sys/fs/cgroup/cpu rw - cgroup cgroup rw,cpu\n33 31 0:30 / /sys/fs/cgroup/cpuacct rw - cgroup cgroup rw,cpuacct`,
			"sys/fs/cgroup/cpu/a/cpu.cfs_quota_us: 5000", "sys/fs/cgroup/cpu/a/cpu.cfs_period_us: 100000", "sys/fs/cgroup/cpuacct/cpuacct.usage: 0",
		}, []string{"sys/fs/cgroup/cpuacct/cpuacct.usage: 900000000"}, 20, 60},
		{"busier than its limit", []string{
			"proc/42/cgroup: 0::/", "proc/42/mountinfo: " + mountV2,
			"sys/fs/cgroup/cpu.max: 10000 100000", "sys/fs/cgroup/cpu.stat: usage_usec 0",
			"sys/fs/cgroup/memory.max: 102400", "sys/fs/cgroup/memory.current: 204800",
		}, []string{"sys/fs/cgroup/cpu.stat: usage_usec 900000"}, 100, 100},
		{"damaged files", []string{
			"proc/42/cgroup: 0::/", "proc/42/mountinfo: " + mountV2,
			"sys/fs/cgroup/cpu.max: 100000 0", "sys/fs/cgroup/cpu.stat: usage_usec", "sys/fs/cgroup/memory.max: 0", "sys/fs/cgroup/memory.current: x",
		}, nil, 10, 60},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			root, start := machine(t, 5), time.Now()
			root.put(t, tt.before...)
			m := newMeter(string(root))
			used := time.Duration(0)
			m.time = func() (time.Duration, bool) { return used, true }
			if _, known := m.cpu(start); known {
				t.Error("processor time is known from one reading")
			}
			root.busy(t, 5.2)
			used = 10 * time.Millisecond
			root.put(t, tt.after...)
			cpu, cpuKnown := m.cpu(start.Add(time.Second))
			memory, memoryKnown := m.memory()
			if math.Abs(cpu-tt.cpu) > 1e-6 || math.Abs(memory-tt.memory) > 1e-6 || !cpuKnown || !memoryKnown {
				t.Errorf("got %v %% of the processors, %v, and %v %% of the memory, %v, want %v and %v", cpu, cpuKnown, memory, memoryKnown, tt.cpu, tt.memory)
			}
		})
	}
}

// TestMeterOfProcess checks that a process that is limited to fewer processors is saturated before
// the machine is.
func TestMeterOfProcess(t *testing.T) {
	t.Parallel()
	m, now, used := newMeter(string(machine(t, 5))), time.Now(), time.Duration(0)
	m.time = func() (time.Duration, bool) { return used, true }
	m.cpu(now)
	used = 24 * time.Hour
	if got, known := m.cpu(now.Add(time.Second)); got != 100 || !known {
		t.Errorf("got %v, %v, want 100 %%", got, known)
	}
}

// TestMeterWithoutProc checks that values that need /proc are omitted without it.
func TestMeterWithoutProc(t *testing.T) {
	t.Parallel()
	m, now := newMeter(t.TempDir()), time.Now()
	m.time = func() (time.Duration, bool) { return 0, false }
	m.cpu(now)
	if got, known := m.cpu(now.Add(time.Second)); known {
		t.Errorf("got %v %% of the processors, want none", got)
	}
	if got, known := m.memory(); known {
		t.Errorf("got %v %% of the memory, want none", got)
	}
}

// TestMeterHere: the machine that runs the test has all values.
func TestMeterHere(t *testing.T) {
	t.Parallel()
	m, now := newMeter("/"), time.Now()
	if m.proc == nil {
		t.Skip("no /proc")
	}
	m.cpu(now)
	cpu, cpuKnown := m.cpu(now.Add(time.Hour)) // actual usage is negligible over an hour
	memory, memoryKnown := m.memory()
	if !cpuKnown || cpu > 1 || !memoryKnown || memory <= 0 || memory > 100 {
		t.Errorf("got %v %% of the processors, %v, and %v %% of the memory, %v, want few and some", cpu, cpuKnown, memory, memoryKnown)
	}
}
