//go:build linux

package applications

import (
	"os"
	"path/filepath"
	"testing"

	"meridian/internal/testing/envtest"
	"meridian/internal/testing/hosttest"
)

const root = "../.." // the top of the source tree

type application struct {
	name         string // of its directory in testdata
	programs     []string
	pythonModule string // installed by a Debian package
}

func TestApplications(t *testing.T) {
	hosttest.NeedRoot(t)
	binary := os.Getenv("MERIDIAN_BINARY")
	envtest.Clear()
	if err := hosttest.Install(t.TempDir(), root, binary); err != nil {
		t.Fatal(err)
	}
	hosttest.Need(t, "ip", "mount", "unshare")

	for _, app := range []application{
		{name: "django", programs: []string{"/usr/bin/gunicorn", "curl"}, pythonModule: "django"},
		{name: "s3", programs: []string{"minio"}, pythonModule: "boto3"},
		{name: "webdav", programs: []string{"rclone", "cadaver"}},
		{name: "git", programs: []string{"git", "nginx", "fcgiwrap"}},
		{name: "nginx", programs: []string{"nginx", "curl"}},
		{name: "tracing", programs: []string{"node", "npm"}},
	} {
		t.Run(app.name, func(t *testing.T) {
			t.Parallel()
			c := startCluster(t, app.install(t))
			c.awaitHealthy(t)
			t.Run("direct", func(t *testing.T) {
				before := c.countRequests(t)
				c.runClient(t, "direct")
				c.awaitRequests(t, before, "serving all requests locally", func(got requestCounts) bool {
					return got.local > 0 && got.relayed == 0
				})
			})
			t.Run("relayed", func(t *testing.T) {
				c.disableHome(t)
				before := c.countRequests(t)
				c.runClient(t, "relayed")
				c.awaitRequests(t, before, "relaying all requests", func(got requestCounts) bool {
					return got.local == 0 && got.relayed > 0 && got.received == got.relayed
				})
			})
		})
	}
}

// install returns a temporary directory with the application's files and npm packages.
func (a application) install(t *testing.T) string {
	hosttest.Need(t, a.programs...)
	if a.pythonModule != "" && !exists("/usr/lib/python3/dist-packages/"+a.pythonModule) {
		hosttest.Missing(t, "python3-"+a.pythonModule)
	}
	dir := hosttest.Folder(t)
	if err := os.CopyFS(dir, os.DirFS(filepath.Join("testdata", a.name))); err != nil {
		t.Fatal(err)
	}
	if exists(dir + "/package.json") {
		hosttest.Run(t, "npm", "ci", "--prefix", dir,
			"--prefer-offline", "--ignore-scripts", "--no-audit", "--no-fund")
	}
	return dir
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}
