package setup

import (
	"bytes"
	"crypto/rand"
	"embed"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"text/template"

	"meridian/cmd/meridian/output"
	"meridian/cmd/meridian/yamledit"
)

//go:embed templates
var templates embed.FS

// maxSocketPath is the longest path of an admin socket that a node accepts.
const maxSocketPath = 100

// maxReferences is the limit of probe.references in a node file.
const maxReferences = 16

// generatedFile is a file that `meridian init` writes.
type generatedFile struct {
	name, description string
	data              []byte
	shared            bool // every node needs a copy
	secret            bool // readable only by its owner
	permanent         bool // never overwritten, because a running cluster depends on it
	inPlace           bool // part of the document of --from, which is completed in its own directory
}

// files returns all files of a setup.
func (s *Installation) files() ([]generatedFile, error) {
	service, err := render("service.yaml.tmpl", s)
	if err != nil {
		return nil, err
	}
	out := []generatedFile{{name: "service.yaml", description: "service document for " + s.Domain(), data: service}}
	if s.Source != nil {
		if out, err = s.completeSource(service); err != nil {
			return nil, err
		}
	}
	for i, m := range s.Machines {
		source, description := "node.yaml.tmpl", fmt.Sprintf("node file for %s in %s", m.Public, m.Site)
		switch {
		case s.Kubernetes:
			source, description = "values.yaml.tmpl", "Helm values for "+m.Site
		case m.Witness:
			description += ", the witness"
		}
		data, err := render(source, s.nodeData(i))
		if err != nil {
			return nil, err
		}
		out = append(out, generatedFile{name: m.File, description: description, data: data})
	}
	if s.Clustered() {
		out = append(out, newKeyFile("gossip.key", "key that lets a node join the cluster (secret)"))
	}
	out = append(out, newKeyFile("secrets.key", "key that encrypts stored secrets (secret)"))
	certificates, err := s.certificateFiles()
	return append(out, certificates...), err
}

func newKeyFile(name, description string) generatedFile {
	key := make([]byte, 32)
	_, _ = rand.Read(key) // never fails
	return generatedFile{name: name, description: description, data: []byte(base64.StdEncoding.EncodeToString(key) + "\n"), shared: true, secret: true, permanent: true}
}

// nodeFileData is the input of the template for one node file or values file.
type nodeFileData struct {
	*Installation
	Node          machine
	Others        []machine
	Join          []string // gossip addresses
	Primary       bool
	LocalBackends []netip.Addr
	PreferHTTP1   bool
}

func (s *Installation) nodeData(i int) nodeFileData {
	d := nodeFileData{Installation: s, Node: s.Machines[i], Primary: i == 0, LocalBackends: s.backendsOn(s.Machines[i])}
	if d.Node.Witness { // it has neither a gateway nor a dashboard
		plain := *s
		plain.Gateways, plain.Dashboard = false, DashboardLoopback
		d.Installation = &plain
	}
	d.Others = slices.Delete(slices.Clone(s.Machines), i, i+1)
	for _, m := range d.Others {
		d.Join = append(d.Join, joinAddrPort(s.ClusterAddr(m), s.Ports().Gossip))
	}
	return d
}

// printNextSteps explains how to start the nodes with the files that were written.
func (s *Installation) printNextSteps(w io.Writer, files []generatedFile) error {
	data := struct {
		*Installation
		First  machine
		Shared []string
	}{Installation: s, First: s.Machines[0]}
	for _, f := range files {
		if f.shared {
			data.Shared = append(data.Shared, f.name)
		}
	}
	s.printDefaults(w)
	name := "next.txt.tmpl"
	switch {
	case s.Kubernetes:
		name = "nextkubernetes.txt.tmpl"
	case s.Local:
		name = "nextlocal.txt.tmpl"
	}
	for _, name := range []string{name, "regions.txt.tmpl", "imported.txt.tmpl"} {
		text, err := render(name, data)
		if err != nil {
			return err
		}
		if _, err := w.Write(text); err != nil {
			return err
		}
	}
	return nil
}

// Path returns the path of a written file, quoted for a shell.
func (s *Installation) Path(name string) string { return output.ShellWord(filepath.Join(s.Dir, name)) }

// SocketPath returns the absolute path of a node's admin socket in a local trial.
func (s *Installation) SocketPath(m machine) (string, error) {
	return filepath.Abs(filepath.Join(s.Dir, m.Name+".sock"))
}

func (s *Installation) checkSocketPaths() error {
	if !s.Local {
		return nil
	}
	for _, m := range s.Machines {
		path, err := s.SocketPath(m)
		if err != nil {
			return err
		}
		if len(path) > maxSocketPath {
			return fmt.Errorf("the admin socket %s would exceed the limit of %d bytes; choose a directory with a shorter path", path, maxSocketPath)
		}
	}
	return nil
}

func render(name string, data any) ([]byte, error) {
	functions := template.FuncMap{
		"inc": func(i int) int { return i + 1 }, "addr": joinAddrPort, "yaml": yamledit.Flow, "shell": output.ShellWord,
		"helmKey":         strings.NewReplacer(".", `\.`, ",", `\,`).Replace,
		"targetAddresses": targetAddresses, "hostRecord": HostRecord, "isLikelyApex": isLikelyApex,
	}
	t, err := template.New(name).Funcs(functions).ParseFS(templates, "templates/"+name)
	if err != nil {
		return nil, err
	}
	var out bytes.Buffer
	err = t.Execute(&out, data)
	return out.Bytes(), err
}

func joinAddrPort(a netip.Addr, port int) string { return netip.AddrPortFrom(a, uint16(port)).String() }

// checkAbsent returns an error if dir already has one of the files.
func checkAbsent(dir string, files []generatedFile) error {
	var existing []string
	for _, f := range files {
		path := filepath.Join(dir, f.name)
		if _, err := os.Lstat(path); !errors.Is(err, fs.ErrNotExist) && !f.inPlace {
			existing = append(existing, path)
		}
	}
	if len(existing) > 0 {
		return fmt.Errorf("nothing was written, because these files already exist: %s; choose another directory, or use --force to overwrite them (gossip.key and secrets.key are never overwritten)", strings.Join(existing, ", "))
	}
	return nil
}

// save writes the files to their directory.
func (s *Installation) save(files []generatedFile) error {
	fresh := slices.DeleteFunc(slices.Clone(files), func(f generatedFile) bool { return f.inPlace })
	if err := writeFiles(s.Dir, fresh, s.includeDirs()...); err != nil || len(fresh) == len(files) {
		return err
	}
	return s.Source.Save()
}

// writeFiles creates the files in dir, and any further subdirectories.
func writeFiles(dir string, files []generatedFile, dirs ...string) error {
	for _, f := range files {
		dirs = append(dirs, filepath.Dir(f.name))
	}
	for _, name := range dirs {
		if err := os.MkdirAll(filepath.Join(dir, name), 0o755); err != nil {
			return err
		}
	}
	for _, f := range files {
		if err := f.write(filepath.Join(dir, f.name)); err != nil {
			return err
		}
	}
	return nil
}

func (f generatedFile) write(path string) error {
	mode, flags := fs.FileMode(0o644), os.O_CREATE|os.O_WRONLY|os.O_TRUNC
	if f.secret {
		mode = 0o600
	}
	if f.permanent {
		flags |= os.O_EXCL
	}
	file, err := os.OpenFile(path, flags, mode)
	if errors.Is(err, fs.ErrExist) {
		return nil
	}
	if err != nil {
		return err
	}
	if f.secret { // an existing file keeps its mode otherwise
		err = file.Chmod(mode)
	}
	if err == nil {
		_, err = file.Write(f.data)
	}
	return errors.Join(err, file.Close())
}

func (s *Installation) printDefaults(w io.Writer) {
	if s.ProbePath == "" && s.Protocol != "TCP" && s.Source == nil && !s.HasServices() {
		fmt.Fprint(w, `
Health checks request /, and also accept a redirect, 401, 403 or 404. That shows only that
your application is running. If it has a health check path, set that with --path.
`)
	}
}
