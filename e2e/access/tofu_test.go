//go:build linux

package access

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"strings"
	"testing"

	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

const (
	terraformPage   = harness.Root + "/docs/operate/terraform.md"
	terraformSecret = "a-value-for-the-cluster-only"
)

// installProvider packages the provider, installs it with the manual's commands, and returns
// the home directory that has it.
func installProvider(t *testing.T) string {
	t.Helper()
	hosttest.Need(t, "tofu", "make", "zip")
	home := hosttest.Folder(t)
	build := exec.CommandContext(t.Context(), "make", "-s", "-C", harness.Root, "terraform-provider",
		"PROVIDER_SYSTEMS=linux", "ARCHS="+runtime.GOARCH, "DIST="+home+"/dist")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("building the provider: %v\n%s", err, out)
	}
	hosttest.Run(t, "env", "-C", home, "HOME="+home, "sh", "-ec",
		harness.Blocks(terraformPage, hosttest.Read(t, terraformPage))[0].Text)
	return home
}

// terraformExamples returns the manual's terraform block, and its resources.
func terraformExamples(t *testing.T) (settings, resources string) {
	t.Helper()
	all := regexp.MustCompile("(?s)```hcl\n(.*?)```").FindAllStringSubmatch(hosttest.Read(t, terraformPage), -1)
	for _, example := range all[2:] { // the second is the provider block
		resources += example[1]
	}
	return all[0][1], resources
}

// workspace is a directory in which OpenTofu runs.
type workspace struct {
	t   *testing.T
	dir string
	env []string
}

func newWorkspace(t *testing.T, home, config string, servers ...string) *workspace {
	t.Helper()
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		t.Errorf("OpenTofu tried to contact %s", r.Host)
		w.WriteHeader(http.StatusForbidden)
	}))
	t.Cleanup(proxy.Close)
	w := &workspace{t, hosttest.Folder(t), []string{
		"HOME=" + home, "PATH=" + os.Getenv("PATH"), "HTTPS_PROXY=" + proxy.URL, "HTTP_PROXY=" + proxy.URL, "TF_INPUT=0",
		"TF_CLI_ARGS=-no-color", "TF_VAR_backend_key=" + terraformSecret, "MERIDIAN_SERVERS=" + strings.Join(servers, ","),
	}}
	settings, _ := terraformExamples(t)
	hosttest.Write(t, w.dir, "versions.tf", settings, "main.tf", config)
	w.succeeds("init")
	return w
}

func (w *workspace) configureProvider(arguments string) {
	hosttest.Write(w.t, w.dir, "provider.tf", fmt.Sprintf("provider \"meridian\" {\n%s\n}\n", arguments))
}

// edit replaces the first occurrence of old in main.tf.
func (w *workspace) edit(old, replacement string) {
	w.t.Helper()
	config := hosttest.Read(w.t, w.dir+"/main.tf")
	if !strings.Contains(config, old) {
		w.t.Fatalf("main.tf does not contain %q", old)
	}
	hosttest.Write(w.t, w.dir, "main.tf", strings.Replace(config, old, replacement, 1))
}

func (w *workspace) succeeds(command string, want ...string) {
	w.t.Helper()
	w.expect(true, command, want)
}

func (w *workspace) fails(command string, want ...string) {
	w.t.Helper()
	w.expect(false, command, want)
}

func (w *workspace) expect(success bool, command string, want []string) {
	w.t.Helper()
	cmd := exec.CommandContext(w.t.Context(), "tofu", strings.Fields(command)...)
	cmd.Dir, cmd.Env = w.dir, w.env
	out, err := cmd.CombinedOutput()
	if (err == nil) != success || strings.Contains(string(out), terraformSecret) {
		w.t.Fatalf("tofu %s: got error %v, want success = %t and no secret in the output:\n%s", command, err, success, out)
	}
	unwrapped := strings.Join(strings.Fields(string(out)), " ")
	for _, text := range want {
		if !strings.Contains(unwrapped, text) {
			w.t.Fatalf("tofu %s: want %q in the output:\n%s", command, text, out)
		}
	}
}
