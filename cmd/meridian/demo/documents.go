package demo

import (
	"bytes"
	"crypto/rand"
	"embed"
	"encoding/base64"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"text/template"
	"time"

	"github.com/google/renameio/v2"
)

// Probe settings of the demo's service document.
const (
	probeInterval  = time.Second
	probeTimeout   = time.Second
	probeTolerated = 2           // the default
	probeHoldDown  = time.Second // applies if the gateway has been down before
	answerTTL      = 5 * time.Second
)

// agreeTime is how long two nodes may take to exchange their probe results. A change in
// health status needs both.
const agreeTime = time.Second

// failoverLimit is the longest acceptable time from the loss of a location to the first
// DNS answer without it. It covers detection and agreement between nodes, but not
// resolver caches.
const failoverLimit = probeInterval*(probeTolerated+1) + probeTimeout + agreeTime

// recoveryLimit is the longest acceptable time from the first response of a restarted
// gateway to the first DNS answer that includes it.
const recoveryLimit = probeInterval + probeTimeout + probeHoldDown + agreeTime + answerTTL

// overrideLimit is the longest acceptable time from setting an override on any node
// until all nodes answer accordingly.
const overrideLimit = time.Second

//go:embed *.tmpl
var templates embed.FS

// templateData holds the values for the configuration templates.
type templateData struct {
	Options
	Places                      []place
	Place                       place
	Others                      []place
	Socket                      string   // path of the admin socket in Place
	Backend                     string   // host:port
	Backends                    []string // host:port for each of Places
	UnitCommand                 []string // command that runs an additional gateway in Place
	GossipPort, PeerPort        int
	Interval, Timeout, HoldDown int
}

// nodeFile returns the path of a location's node file. unitFile returns the path of the
// node file for its additional gateways.
func nodeFile(dir string, p place) string { return filepath.Join(dir, string(p.ID)+".yaml") }

func unitFile(dir string, p place) string { return filepath.Join(dir, string(p.ID)+"-unit.yaml") }

// adminSocket returns the path of a node's admin socket. It is next to the control socket, because the
// path of the demo's directory may be too long for one.
func adminSocket(o Options, p place) string {
	return filepath.Join(o.Runtime, fmt.Sprintf("%d-%d.sock", o.DNSPort, slices.Index(places(), p)+1))
}

// writeDocuments writes the service document, the node files and the keys to dir, and
// returns the path of the service document. backends holds a host:port for each of
// places().
func writeDocuments(dir string, o Options, backends []string) (string, error) {
	t, err := template.New("").Funcs(template.FuncMap{"inc": func(i int) int { return i + 1 }}).ParseFS(templates, "*.tmpl")
	if err != nil {
		return "", fmt.Errorf("reading templates: %w", err)
	}
	f := templateData{
		Options: o, Places: places(), GossipPort: o.gossipPort, PeerPort: o.peerPort,
		Backends: backends, Interval: int(probeInterval.Seconds()), Timeout: int(probeTimeout.Seconds()), HoldDown: int(probeHoldDown.Seconds()),
	}
	service := filepath.Join(dir, "service.yaml")
	if err := errors.Join(writeKey(dir, "gossip.key"), writeKey(dir, "secrets.key"), render(t, "service.yaml.tmpl", service, f)); err != nil {
		return "", err
	}
	for i, p := range f.Places {
		f.Place, f.Backend, f.Socket = p, backends[i], adminSocket(o, p)
		f.Others = slices.DeleteFunc(places(), func(o place) bool { return o == p })
		f.UnitCommand = append(slices.Clone(o.Program), "serve", "-c", unitFile(dir, p))
		if err := errors.Join(render(t, "node.yaml.tmpl", nodeFile(dir, p), f), render(t, "unit.yaml.tmpl", unitFile(dir, p), f)); err != nil {
			return "", err
		}
	}
	return service, nil
}

// newKey returns a random 32-byte key, encoded as base64.
func newKey() []byte {
	var key [32]byte
	_, _ = rand.Read(key[:]) // never fails
	return base64.StdEncoding.AppendEncode(nil, key[:])
}

func writeKey(dir, name string) error {
	return replaceFile(filepath.Join(dir, name), append(newKey(), '\n'))
}

func render(t *template.Template, name, to string, f templateData) error {
	var b bytes.Buffer
	if err := t.ExecuteTemplate(&b, name, f); err != nil {
		return fmt.Errorf("rendering %s: %w", name, err)
	}
	return replaceFile(to, b.Bytes())
}

// replaceFile writes a file atomically, as editors do.
func replaceFile(name string, data []byte) error {
	if err := renameio.WriteFile(name, data, 0o600, renameio.WithTempDir(filepath.Dir(name))); err != nil {
		return fmt.Errorf("writing document: %w", err)
	}
	return nil
}
