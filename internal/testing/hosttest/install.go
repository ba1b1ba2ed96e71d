package hosttest

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
)

// version is stamped into the binary that Install builds.
const version = "v0.0.0-e2e"

// Install builds meridian and the ACME server pebble from the source tree at root, and
// puts dir with both of them first on PATH. If binary is not empty, it is used as
// meridian.
func Install(dir, root, binary string) error {
	builds := [][]string{goBuild("e2e/pebble", "github.com/letsencrypt/pebble/v2/cmd/pebble", dir)}
	if binary == "" {
		builds = append(builds, goBuild(".", "./cmd/meridian", dir))
	} else if err := copyProgram(root, binary, filepath.Join(dir, "meridian")); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Minute)
	defer cancel()
	for _, args := range builds {
		build := exec.CommandContext(ctx, "go", args...)
		build.Dir, build.Env = root, append(os.Environ(), "CGO_ENABLED=0")
		if out, err := build.CombinedOutput(); err != nil {
			return fmt.Errorf("%v: %w\n%s", build, err, out)
		}
	}
	return PrependPath(dir)
}

// PrependPath puts dir first on PATH. It also appends sbin, where Debian installs name servers.
func PrependPath(dir string) error {
	return os.Setenv("PATH", dir+":"+os.Getenv("PATH")+":/usr/local/sbin:/usr/sbin:/sbin")
}

// goBuild returns the arguments that build a program into dir. The flags are those of `make build`,
// whose cache is used.
func goBuild(module, program, dir string) []string {
	return []string{
		"build", "-C", module, "-trimpath", "-buildvcs=false", "-gcflags=all=-dwarf=false",
		"-ldflags", "-s -w -buildid= -X main.version=" + version, "-o", dir, program,
	}
}

// copyProgram copies an executable whose path is absolute or relative to root.
func copyProgram(root, from, to string) error {
	if !filepath.IsAbs(from) {
		from = filepath.Join(root, from)
	}
	data, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	return os.WriteFile(to, data, 0o755)
}

// CopyFiles executes the scp commands that init printed, with a directory for each machine.
func CopyFiles(t *testing.T, dir, output string) {
	t.Helper()
	lines := regexp.MustCompile(`(?m)^ +scp (.+) root@\[?([^\s\]]+)\]?:/etc/meridian/(\S*)$`).FindAllStringSubmatch(output, -1)
	if len(lines) == 0 {
		t.Fatalf("got no scp commands:\n%s", output)
	}
	for _, line := range lines {
		to := filepath.Join(dir, line[2])
		if err := os.MkdirAll(to, 0o755); err != nil {
			t.Fatal(err)
		}
		Run(t, append(append([]string{"cp", "-p"}, strings.Fields(line[1])...), to+"/"+line[3])...)
	}
}
