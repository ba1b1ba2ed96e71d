package hosttest

import (
	"os/exec"
	"testing"
)

// MountOwnDisk mounts a new file system at dir.
func MountOwnDisk(t *testing.T, dir string) {
	NeedRoot(t)
	Need(t, "mkfs.ext4", "fsfreeze")
	Run(t, "mkfs.ext4", "-q", dir+".img", "32M")
	if out, err := Attempt(t, "mount", "--mkdir", "-o", "loop", dir+".img", dir); err != nil {
		t.Skipf("no loop device: %s", out)
	}
	t.Cleanup(func() { _ = exec.Command("umount", "--lazy", dir).Run() })
}
