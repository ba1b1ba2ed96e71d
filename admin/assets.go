package admin

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"fmt"
	"net/http"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"meridian/admin/api"
)

// assetsPath is where the files of the dashboard are served.
const assetsPath = "/assets/"

// files holds the dashboard's static files by name. Browsers cache them but revalidate
// on every use, because a node may run another version after a restart.
type files map[string]file

type file struct {
	kind   string // media type
	tag    string // hash of the content
	plain  []byte
	packed func() []byte // gzip-compressed on first request
}

// embeddedFiles returns the scripts, styles and images in assets. Reading embedded files cannot fail.
func embeddedFiles() files {
	kinds := map[string]string{".js": "text/javascript; charset=utf-8", ".css": "text/css; charset=utf-8", ".svg": "image/svg+xml"}
	entries, _ := assets.ReadDir("assets")
	out := files{}
	for _, e := range entries {
		kind, served := kinds[path.Ext(e.Name())]
		if !served {
			continue
		}
		plain, _ := assets.ReadFile("assets/" + e.Name())
		packed := sync.OnceValue(func() []byte { return gzipped(plain) })
		out[e.Name()] = file{kind: kind, tag: fmt.Sprintf("%x", sha256.Sum256(plain))[:16], plain: plain, packed: packed}
	}
	return out
}

func gzipped(plain []byte) []byte {
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	_, _ = w.Write(plain) // writing to a buffer cannot fail
	_ = w.Close()
	return packed.Bytes()
}

// modules lists a script and those that it imports, directly or not, before it can run.
func (f files) modules(entry string) []string {
	imports, names := regexp.MustCompile(`from "\./([^"]+)"`), []string{entry}
	for i := 0; i < len(names); i++ {
		for _, match := range imports.FindAllSubmatch(f[names[i]].plain, -1) {
			if name := string(match[1]); !slices.Contains(names, name) {
				names = append(names, name)
			}
		}
	}
	return names
}

// ServeHTTP implements http.Handler.
func (f files) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	one, ok := f[r.PathValue("file")]
	if !ok {
		writeFault(w, api.NotFound, "no such path")
		return
	}
	h := w.Header()
	h.Set("Cache-Control", "no-cache")
	h.Set("Content-Type", one.kind)
	h.Set("Vary", "Accept-Encoding")
	content, tag := one.plain, one.tag
	if strings.Contains(r.Header.Get("Accept-Encoding"), "gzip") && r.Header.Get("Range") == "" {
		content, tag = one.packed(), one.tag+"-gzip"
		h.Set("Content-Encoding", "gzip")
	}
	h.Set("ETag", `"`+tag+`"`)
	http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(content))
}
