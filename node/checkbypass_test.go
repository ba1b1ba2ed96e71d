package node

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"meridian/internal/testing/longtest"
)

// Check knows that the node will register its gateway beside the listed servers.
func TestCheckWarnsOfBypass(t *testing.T) {
	longtest.SkipUnderRace(t)
	dir := t.TempDir()
	for name, text := range map[string]string{
		"node.yaml": "node: {name: us-1, location: westus2}\nservice: service.yaml\nprobe: {references: ['127.0.0.1:1']}\ndns: {listen: ['127.0.0.1:0']}\ngateway: {listen: [{address: '192.0.2.9:80'}]}\n",
		"service.yaml": "name: www\nzone: gtm.test\nnameServers: [{name: ns1.example.net}, {name: ns2.example.net}]\n" +
			"locations: [{name: westus2, gateways: [{name: web, addresses: [192.0.2.1]}]}]\n",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	r, err := Check(filepath.Join(dir, "node.yaml"))
	if err != nil || len(r.Warnings) != 1 || !strings.Contains(r.Warnings[0].Message, `both "web" and the Meridian gateway "us-1"`) {
		t.Errorf("got %v, %v; want one warning about web and us-1", r.Warnings, err)
	}
}
