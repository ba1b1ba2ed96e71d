package load

import (
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/procfs"
)

// cgroups lists the directories of the control groups that a process belongs to,
// including their visible ancestors, because any of them may impose a limit. The files
// in them have different names in cgroup v1 and v2.
type cgroups struct {
	cpu     []string
	cpuacct []string // the same groups in the cpuacct controller, where cgroup v1 accounts for CPU time
	memory  []string
}

// findCgroups finds the control groups of this process in the file system at root.
func findCgroups(root string, proc procfs.FS) cgroups {
	self, err := proc.Self()
	if err != nil {
		return cgroups{}
	}
	member, err := self.Cgroups()
	if err != nil {
		return cgroups{}
	}
	mounts, err := proc.GetMounts()
	if err != nil {
		return cgroups{}
	}
	cpu, memory := groupOf(member, "cpu"), groupOf(member, "memory")
	return cgroups{
		cpu: directories(root, "cpu", cpu, mounts), cpuacct: directories(root, "cpuacct", cpu, mounts),
		memory: directories(root, "memory", memory, mounts),
	}
}

// groupOf returns the cgroup v1 group that has a controller or, if there is none, the
// cgroup v2 group, whose hierarchy ID is 0.
func groupOf(member []procfs.Cgroup, controller string) (out procfs.Cgroup) {
	for _, g := range member {
		if slices.Contains(g.Controllers, controller) {
			return g
		}
		if g.HierarchyID == 0 {
			out = g
		}
	}
	return out
}

// directories returns the directory of a group under a controller's mount point,
// followed by its ancestors. A container often sees only its own group, at the mount
// point itself.
func directories(root, controller string, group procfs.Cgroup, mounts []*procfs.MountInfo) []string {
	for _, m := range mounts {
		_, has := m.SuperOptions[controller]
		below, inside := strings.CutPrefix(path.Join("/", group.Path)+"/", strings.TrimSuffix(m.Root, "/")+"/")
		if !inside || group.HierarchyID == 0 && m.FSType != "cgroup2" || group.HierarchyID != 0 && (m.FSType != "cgroup" || !has) {
			continue
		}
		var out []string
		for at := path.Join("/", below); ; at = path.Dir(at) {
			out = append(out, filepath.Join(root, m.MountPoint, at))
			if at == "/" {
				return out
			}
		}
	}
	return nil
}

// cpuOf returns the CPU limit of a group in processors, or 0 if it has none, and the
// CPU time that it has used.
func (g *cgroups) cpuOf(i int) (processors float64, used time.Duration, known bool) {
	dir := g.cpu[i]
	if quota := strings.Fields(readText(dir, "cpu.max")); len(quota) == 2 {
		microseconds, known := sumValues(dir, "cpu.stat", "usage_usec")
		return quotaProcessors(quota[0], quota[1]), time.Duration(microseconds) * time.Microsecond, known
	}
	processors = quotaProcessors(readText(dir, "cpu.cfs_quota_us"), readText(dir, "cpu.cfs_period_us"))
	if i >= len(g.cpuacct) {
		return processors, 0, false
	}
	nanoseconds, known := parseNumber(readText(g.cpuacct[i], "cpuacct.usage"))
	return processors, time.Duration(nanoseconds), known
}

// memoryOf returns the memory usage and limit of a group in bytes. The usage excludes
// the page cache, which the kernel can reclaim. A limit that is not below the machine's
// memory is ignored.
func memoryOf(dir string, machine uint64) (used, limit uint64, limited bool) {
	for _, version := range []struct {
		limit, usage string
		cache        []string
	}{
		{"memory.max", "memory.current", []string{"active_file", "inactive_file"}},
		{"memory.limit_in_bytes", "memory.usage_in_bytes", []string{"total_active_file", "total_inactive_file"}},
	} {
		limit, known := parseNumber(readText(dir, version.limit))
		if !known || limit == 0 || limit >= machine {
			continue
		}
		used, known := parseNumber(readText(dir, version.usage))
		cache, _ := sumValues(dir, "memory.stat", version.cache...)
		return used - min(cache, used), limit, known
	}
	return 0, 0, false
}

// readText returns the trimmed content of a cgroup file, or "" if it cannot be read.
func readText(dir, name string) string {
	data, err := os.ReadFile(filepath.Join(dir, name)) //nolint:gosec // below the root of cgroups
	if err != nil {
		return ""
	}
	return strings.TrimSpace(string(data))
}

// sumValues adds up the named values in a file of "name number" lines. known is false
// if the file has none of the names.
func sumValues(dir, file string, names ...string) (total uint64, known bool) {
	for line := range strings.Lines(readText(dir, file)) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), " ")
		if n, valid := parseNumber(value); valid && slices.Contains(names, name) {
			total, known = total+n, true
		}
	}
	return total, known
}

// parseNumber parses an unsigned number. It returns false for "max" and -1, which mean
// that there is no limit.
func parseNumber(text string) (uint64, bool) {
	n, err := strconv.ParseUint(text, 10, 64)
	return n, err == nil
}

// quotaProcessors converts a CPU quota per period to a number of processors. It returns
// 0 if there is no quota.
func quotaProcessors(quota, period string) float64 {
	q, limited := parseNumber(quota)
	p, known := parseNumber(period)
	if !limited || !known || p == 0 {
		return 0
	}
	return float64(q) / float64(p)
}
