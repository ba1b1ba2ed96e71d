package plans

import (
	"cmp"
	"crypto/sha256"
	"fmt"

	"github.com/rogpeppe/go-internal/diff"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/internal/text/textfile"
	"meridian/node/base/planhead"
	"meridian/node/state/snapshot"
)

const defaultDocumentName = "service.yaml"

// parseBundle converts a document that was submitted through the admin API. It can be the file of a team,
// unless the active plan is nil.
func parseBundle(active *snapshot.Live, b api.Bundle) (*configs.Bundle, error) {
	zone := ""
	if active != nil {
		zone = active.Bundle.Decoded().Zone
	}
	files := map[string][]byte{}
	for _, f := range b.Files {
		files[f.Path] = f.Data
	}
	out, err := configs.NewSource(zone, cmp.Or(b.Name, defaultDocumentName), []byte(b.Document), func(path string) ([]byte, error) {
		if data, there := files[path]; there {
			return textfile.Decode(data)
		}
		return nil, fmt.Errorf("file %q is referenced by the service document but was not included in the request", path)
	})
	if err != nil {
		return nil, api.Errorf(api.Invalid, "%v", err)
	}
	return out, nil
}

func versionOf(v *api.PlanVersion) intent.PlanVersion {
	v = cmp.Or(v, &api.PlanVersion{})
	return intent.PlanVersion{Term: v.Term, Seq: v.Seq, Hash: v.Hash}
}

func showBundle(b *configs.Bundle, v intent.PlanVersion) api.Bundle {
	shown := planhead.ShowVersion(v)
	out := api.Bundle{Version: &shown, Document: string(b.Document), Name: "service.json"}
	for _, f := range b.Files {
		out.Files = append(out.Files, api.File{Path: f.Name, SHA256: sha256Hex(f.Data), Data: f.Data})
	}
	return out
}

// documentDiff returns a unified diff of two plans. It covers the documents and the
// names and checksums of their files.
func documentDiff(a, b *configs.Bundle) string {
	return string(diff.Diff("from", planText(a), "to", planText(b)))
}

func planText(b *configs.Bundle) []byte {
	out := append(b.Indented(), '\n')
	for _, f := range b.Files {
		out = append(out, (sha256Hex(f.Data) + "  " + f.Name + "\n")...)
	}
	return out
}

func sha256Hex(data []byte) string { return fmt.Sprintf("%x", sha256.Sum256(data)) }
