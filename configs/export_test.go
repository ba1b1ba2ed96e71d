package configs_test

import (
	"os"
	"path/filepath"
	"testing"

	"meridian/configs"
)

func TestExportKeepsUnrelatedFiles(t *testing.T) {
	for name, allowed := range map[string]bool{
		"new.xml": true, "exported.xml": true, "used.xml": false,
		"node.yaml": false, "./service.yaml": false, "team-a.yaml": false,
	} {
		dir := t.TempDir()
		before := map[string]string{
			"service.yaml": documentHead + "include: ['team-*.yaml']\npolicies: {file: used.xml}\n",
			"used.xml":     "<policies></policies>", "node.yaml": "node: {name: a}",
			"service.json": documentHead + "policies: {file: exported.xml}", "exported.xml": "<policies></policies>",
		}
		for file, text := range before {
			if err := os.WriteFile(filepath.Join(dir, file), []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		const exported = "<policies/>"
		b, err := configs.NewBundle("plan", []byte(documentHead+"policies: {file: "+name+"}"),
			func(string) ([]byte, error) { return []byte(exported), nil })
		if err != nil {
			t.Fatal(err)
		}
		err = b.WriteTo(dir)
		if got, _ := os.ReadFile(filepath.Join(dir, name)); (err == nil) != allowed || (string(got) == exported) != allowed {
			t.Errorf("%s: got %q and the error %v, want it written: %v", name, got, err, allowed)
		}
	}
}
