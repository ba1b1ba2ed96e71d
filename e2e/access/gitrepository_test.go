//go:build linux

package access

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

// repository is a Git repository whose pipeline previews pull requests and deploys merges.
type repository struct {
	t      *testing.T
	dir    string
	server string            // the admin API that the pipeline uses
	tokens map[string]string // the pipeline's token for each file
}

func newRepository(t *testing.T, server string) *repository {
	t.Helper()
	hosttest.Need(t, "git", "bash")
	r := &repository{t: t, dir: hosttest.Folder(t), server: server, tokens: map[string]string{}}
	if err := os.Mkdir(r.dir+"/teams", 0o700); err != nil {
		t.Fatal(err)
	}
	r.git("init", "--initial-branch=main")
	r.git("commit", "--allow-empty", "--message=Start")
	return r
}

func (r *repository) git(args ...string) string {
	r.t.Helper()
	return hosttest.Run(r.t, append([]string{
		"env", "GIT_CONFIG_GLOBAL=/dev/null", "GIT_CONFIG_NOSYSTEM=1",
		"git", "-C", r.dir, "-c", "user.name=test", "-c", "user.email=test@example.com",
	}, args...)...)
}

// runAs runs a program in the repository, with the token for a file.
func (r *repository) runAs(file string, args ...string) (string, error) {
	r.t.Helper()
	out, err := hosttest.Attempt(r.t, append([]string{
		"env", "-C", r.dir, "MERIDIAN_SERVERS=" + r.server, "MERIDIAN_TOKEN=" + r.tokens[file],
	}, args...)...)
	r.t.Logf("%s: %s\n%s", file, strings.Join(args, " "), out)
	return out, err
}

func (r *repository) mustRunAs(file string, args ...string) string {
	r.t.Helper()
	out, err := r.runAs(file, args...)
	if err != nil {
		r.t.Fatalf("%v with the token for %s: %v\n%s", args, file, err, out)
	}
	return out
}

// pipeline runs the script of packaging/gitops.
func (r *repository) pipeline(action, file string) string {
	r.t.Helper()
	script, err := filepath.Abs(harness.Root + "/packaging/gitops/meridian-plan")
	if err != nil {
		r.t.Fatal(err)
	}
	return r.mustRunAs(file, script, action, file)
}

func (r *repository) read(file string) string {
	r.t.Helper()
	return hosttest.Read(r.t, r.dir+"/"+file)
}

// edit replaces the first occurrence of old in the working copy of a file.
func (r *repository) edit(file, old, replacement string) {
	r.t.Helper()
	text := r.read(file)
	if !strings.Contains(text, old) {
		r.t.Fatalf("%s does not contain %q:\n%s", file, old, text)
	}
	hosttest.Write(r.t, r.dir, file, strings.Replace(text, old, replacement, 1))
}

// pullRequest is a branch that changes one file.
type pullRequest struct{ branch, file, preview string }

// propose commits the working copy of a file to a new branch, and previews it.
func (r *repository) propose(file, subject string) pullRequest {
	r.t.Helper()
	branch := strings.ReplaceAll(subject, " ", "-")
	r.git("switch", "--create", branch)
	r.git("add", file)
	r.git("commit", "--message", subject)
	preview := r.pipeline("preview", file)
	r.git("switch", "main")
	return pullRequest{branch, file, preview}
}

// merge merges a pull request, and deploys its file.
func (r *repository) merge(p pullRequest) {
	r.t.Helper()
	r.git("merge", "--no-ff", "--message", "Merge "+p.branch, p.branch)
	r.pipeline("apply", p.file)
}
