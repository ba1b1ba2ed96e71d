package load

import "testing"

func TestAvailableMemory(t *testing.T) {
	root := machine(t, 0)
	if got := newMeter(string(root)).availableMemory(); got != 1000<<10 {
		t.Errorf("without cgroups: got %d bytes, want the machine's 1000 KiB", got)
	}
	root.put(t, "proc/42/cgroup: 0::/pod/container", "proc/42/mountinfo: "+mountV2,
		"sys/fs/cgroup/pod/container/memory.max: 204800", "sys/fs/cgroup/pod/container/memory.current: 1",
		"sys/fs/cgroup/pod/memory.max: 102400", "sys/fs/cgroup/pod/memory.current: 1")
	if got := newMeter(string(root)).availableMemory(); got != 102400 {
		t.Errorf("in a container: got %d bytes, want the lowest limit of 102400", got)
	}
}
