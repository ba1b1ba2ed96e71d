package main

import (
	"bytes"
	"crypto/rand"
	"embed"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"text/template"

	"go.yaml.in/yaml/v4"
)

//go:embed first
var first embed.FS

// document is a file of a first configuration.
type document struct {
	name, what string
	data       []byte
	key        bool // readable by its owner only, and never replaced
}

// files writes the documents of a setup.
func (s *setup) files() ([]document, error) {
	service, err := fill("service.yaml.tmpl", s)
	if err != nil {
		return nil, err
	}
	out := []document{{name: "service.yaml", what: "what " + s.Zone + " answers", data: service}}
	for i := range s.Machines {
		m := &s.Machines[i]
		data, err := fill("node.yaml.tmpl", s.machine(i))
		if err != nil {
			return nil, err
		}
		out = append(out, document{name: m.File, what: fmt.Sprintf("node %s at %s, in %s", m.Name, m.Public, m.Site), data: data})
	}
	if s.Clustered() {
		out = append(out,
			document{name: "gossip.key", what: "whoever has it can be a node", data: newKey(), key: true},
			document{name: "secrets.key", what: "seals secrets on the nodes' disks", data: newKey(), key: true})
	}
	return out, nil
}

// machineView is the part of a setup that concerns one machine.
type machineView struct {
	*setup
	Node       machine
	Others     []machine
	Primary    bool
	References []string
}

func (s *setup) machine(i int) machineView {
	v := machineView{setup: s, Node: s.Machines[i], Primary: i == 0, References: s.References}
	v.Others = slices.Delete(slices.Clone(s.Machines), i, i+1)
	for _, other := range v.Others[:min(len(v.Others), 16)] {
		v.References = append(slices.Clip(v.References), port(other.Public, 53))
	}
	return v
}

// next writes the next steps after the files are written.
func (s *setup) next(w io.Writer) error {
	text, err := fill("next.txt.tmpl", s)
	if err == nil {
		_, err = w.Write(text)
	}
	return err
}

// Path returns the path of a file that was written.
func (s *setup) Path(name string) string { return filepath.Join(s.Dir, name) }

func fill(name string, with any) ([]byte, error) {
	functions := template.FuncMap{"inc": func(i int) int { return i + 1 }, "port": port, "text": plainOrQuoted}
	t, err := template.New(name).Funcs(functions).ParseFS(first, "first/"+name)
	if err != nil {
		return nil, err
	}
	var out bytes.Buffer
	err = t.Execute(&out, with)
	return out.Bytes(), err
}

func port(a netip.Addr, number int) string { return net.JoinHostPort(a.String(), strconv.Itoa(number)) }

// plainOrQuoted formats a text as a value of YAML, unquoted if that means the
// same.
func plainOrQuoted(text string) (string, error) {
	var read any
	if !strings.ContainsAny(text, `#:,[]{}"'&*!|>%@`+"`\\\n") && yaml.Unmarshal([]byte(text), &read) == nil && read == text {
		return text, nil
	}
	quoted, err := json.Marshal(text) // JSON is a subset of YAML
	return string(quoted), err
}

// newKey makes a key file.
func newKey() []byte {
	raw := make([]byte, 32)
	_, _ = rand.Read(raw) // never fails
	return []byte(base64.StdEncoding.EncodeToString(raw) + "\n")
}

// absent refuses a folder that already has one of the files.
func absent(dir string, files []document) error {
	var there []string
	for _, f := range files {
		if _, err := os.Lstat(filepath.Join(dir, f.name)); !errors.Is(err, fs.ErrNotExist) {
			there = append(there, filepath.Join(dir, f.name))
		}
	}
	if len(there) > 0 {
		return fmt.Errorf("%s: there already, nothing is written; want another folder, or --force to replace documents (keys stay)", strings.Join(there, ", "))
	}
	return nil
}

// writeAll writes the files that do not exist; existing documents are replaced
// if replace is set.
func writeAll(dir string, files []document, replace bool) error {
	for _, f := range files {
		mode, flags := fs.FileMode(0o644), os.O_CREATE|os.O_WRONLY|os.O_EXCL
		if f.key {
			mode = 0o600
		} else if replace {
			flags = os.O_CREATE | os.O_WRONLY | os.O_TRUNC
		}
		err := writeNew(filepath.Join(dir, f.name), f.data, flags, mode)
		if err != nil && !(f.key && replace && errors.Is(err, fs.ErrExist)) {
			return err
		}
	}
	return nil
}

func writeNew(name string, data []byte, flags int, mode fs.FileMode) error {
	f, err := os.OpenFile(name, flags, mode)
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	return errors.Join(err, f.Close())
}
