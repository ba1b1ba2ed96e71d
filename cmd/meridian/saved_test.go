package main

import (
	"crypto/x509"
	"encoding/binary"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"unicode/utf16"

	"meridian/admin/client"
	"meridian/configs"
	"meridian/configs/nodefile"
	"meridian/internal/testing/certtest"
	"meridian/internal/testing/longtest"
)

// savings lists the ways in which editors, shells and spreadsheets encode a text file.
func savings() map[string]func(string) string {
	wide := func(order binary.AppendByteOrder) func(string) string {
		return func(text string) string {
			var out []byte
			for _, unit := range utf16.Encode([]rune("\ufeff" + text)) {
				out = order.AppendUint16(out, unit)
			}
			return string(out)
		}
	}
	with := func(pairs ...string) func(string) string { return strings.NewReplacer(pairs...).Replace }
	return map[string]func(string) string{
		"byte-order mark":     func(text string) string { return "\ufeff" + text },
		"UTF-16LE":            wide(binary.LittleEndian),
		"UTF-16BE":            wide(binary.BigEndian),
		"CRLF":                with("\n", "\r\n"),
		"CRLF and a mark":     func(text string) string { return "\ufeff" + strings.ReplaceAll(text, "\n", "\r\n") },
		"no last line end":    func(text string) string { return strings.TrimSuffix(text, "\n") },
		"blanks behind lines": with("\n", "  \n"),
		"blank lines behind":  func(text string) string { return text + "\n  \n\n" },
		"Windows-1252":        with("ä", "\xe4"),
		"Shift-JIS":           with("ä", "\x93\x8c"),
	}
}

// savedKind is a kind of input file: a sample whose only non-ASCII character is ä, and
// a function that reads it.
type savedKind struct {
	file, text string
	read       func(file string) (string, error)
}

// lineFor returns the output of a command for a file.
func lineFor(args ...string) func(string) (string, error) {
	return func(file string) (string, error) {
		line := append([]string{}, args...)
		for i := range line {
			line[i] = strings.ReplaceAll(line[i], "FILE", file)
		}
		code, out, errs := lineOf(line...)
		if code != exitOK {
			return "", fmt.Errorf("exit %d: %s%s", code, out, errs)
		}
		return out, nil
	}
}

// compiled returns the result of compiling the service document next to the file.
func compiled(document string) func(string) (string, error) {
	return func(file string) (string, error) {
		name := file
		if document != "" {
			name = filepath.Join(filepath.Dir(file), "service.yaml")
			if err := os.WriteFile(name, []byte(savedHead+document), 0o600); err != nil {
				return "", err
			}
		}
		b, err := configs.LoadBundle(name)
		if err != nil {
			return "", err
		}
		s, err := b.Compile(configs.Options{})
		if err != nil {
			return "", err
		}
		for i := range s.Backends {
			if block, _ := pem.Decode(s.Backends[i].TLS.Roots); block != nil {
				s.Backends[i].TLS.Roots = block.Bytes
			}
		}
		return fmt.Sprintf("%v\n%v\n%v\n%d APIs", s.Zones, s.Drills, s.Backends, len(s.APIs)), nil
	}
}

const savedHead = "name: contoso\nzone: gtm.example.com\nnameServers: [{name: ns1.example.com}, {name: ns2.example.com}]\n"

// imported returns the service document that results from importing the file's
// directory.
func imported(file string) (string, error) {
	out := filepath.Join(filepath.Dir(filepath.Dir(file)), "out")
	if said, err := lineFor("import", "azure", filepath.Dir(file), "--out", out)(file); err != nil {
		return "", err
	} else if strings.Contains(said, "the API definition") {
		return "", fmt.Errorf("%s", said)
	}
	text, err := os.ReadFile(filepath.Join(out, "service.yaml"))
	_, document, _ := strings.Cut(string(text), "\nname:")
	return document, err
}

// testCertificate returns a PEM certificate preceded by a comment.
func testCertificate(t *testing.T) string {
	t.Helper()
	return "# ä\n" + string(certtest.SelfSigned(t, x509.Certificate{}).PEM())
}

func savedKinds(t *testing.T) map[string]savedKind {
	key := "# ä\nnWGxne/9WmC6hEr0kuwsxERJxWl7MmkZcDusAxyuf2A=\n00112233445566778899aabbccddeeff00112233445566778899aabbccddeeff\n"
	keys := func(read func(string) ([][]byte, error)) func(string) (string, error) {
		return func(file string) (string, error) { k, err := read(file); return fmt.Sprintf("%x", k), err }
	}
	return map[string]savedKind{
		"node file": {"node.yaml", "# ä\nnode:\n  name: n1\n  location: West US 2\ndns:\n  listen: [\"127.0.0.1:5353\"]\nprobe:\n  references: [\"192.0.2.53:53\"]\nservice: service.yaml\n", func(file string) (string, error) {
			n, err := nodefile.Load(file, os.LookupEnv)
			if err != nil {
				return "", err
			}
			out, err := json.Marshal(n)
			return strings.ReplaceAll(string(out), filepath.Dir(file), ""), err
		}},
		"service document": {"service.yaml", savedHead + "records: |\n  www A 192.0.2.1\n  a TXT \"two words\"\n" +
			"drills:\n  - name: monthly\n    location: here\n    for: 30m\n    window: {days: [Monday], start: \"09:30\", duration: 2h}\n" +
			"locations:\n  - name: here\n    latitude: 48\n    longitude: 11\n    sku: {capacity: 1}\nbackends:\n  - {name: stock, url: \"https://stock.example.net\", title: Lager ä}\n", compiled("")},
		"service document in JSON": {"service.json", "{\"name\": \"contoso\", \"zone\": \"gtm.example.com\",\n \"nameServers\": [{\"name\": \"ns1.example.com\"}],\n \"backends\": [{\"name\": \"a\", \"title\": \"ä\", \"url\": \"https://a.example.net\"}]}\n", compiled("")},
		"policies": {
			"p.xml", "<policies>\n  <inbound>\n    <base />\n    <set-header name=\"X-Place\">\n      <value>ä</value>\n    </set-header>\n  </inbound>\n</policies>\n",
			lineFor("policy", "test", "FILE", "--request", "GET", "https://api.example.com/a", "-o", "json", "--query", "sent[0].header"),
		},
		"policies of a document": {"p.xml", "<policies>\n  <inbound>\n    <base /><!-- ä -->\n  </inbound>\n</policies>\n", compiled("apis: [{name: a, path: a, serviceUrl: 'https://a.example.net', policies: {file: p.xml}}]\n")},
		"certificates":           {"ca.pem", testCertificate(t), compiled("backends: [{name: a, url: 'https://a.example.net', tls: {caFile: ca.pem}}]\n")},
		"gossip keys":            {"gossip.key", key, keys(nodefile.ReadGossipKeys)},
		"sealing keys":           {"secrets.key", key, keys(nodefile.ReadSecretsKeys)},
		"token":                  {"token", "mrd_0123456789abcdef\n", client.ReadToken},
		"template": {"in/template.json", "{\"$schema\": \"https://schema.management.azure.com/schemas/2019-04-01/deploymentTemplate.json#\", // ä\n \"variables\": {\"host\": \"a.example.net\"},\n" +
			" \"resources\": [{\"type\": \"Microsoft.ApiManagement/service/backends\", \"name\": \"s/a\",\n  \"properties\": {\"url\": \"[concat('https://', variables('host'))]\", \"title\": \"ä\", \"protocol\": \"http\"}}]}\n", imported},
		"definition in YAML": {"apis/stock/specification.yaml", "openapi: 3.0.1\ninfo: {title: Lager ä, version: '1'}\nservers:\n  - url: https://stock.example.net\npaths:\n  /items:\n    get: {operationId: list}\n", func(file string) (string, error) {
			about := filepath.Join(filepath.Dir(file), "apiInformation.json")
			if err := os.WriteFile(about, []byte(`{"properties": {"path": "stock", "displayName": "Stock"}}`), 0o600); err != nil {
				return "", err
			}
			return imported(file)
		}},
	}
}

// TestSavedFiles checks that a file is read the same in every encoding, or is rejected
// with its name, the line and the cause.
func TestSavedFiles(t *testing.T) {
	longtest.Mark(t)
	place := regexp.MustCompile(`:\d+:\d+: .*UTF-8|line \d+.*UTF-8`)
	for what, kind := range savedKinds(t) {
		t.Run(what, func(t *testing.T) {
			read := func(text string) (string, error) {
				file := filepath.Join(t.TempDir(), filepath.FromSlash(kind.file))
				if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
					t.Fatal(err)
				}
				if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
					t.Fatal(err)
				}
				return kind.read(file)
			}
			want, err := read(kind.text)
			if err != nil {
				t.Fatal(err)
			}
			for how, save := range savings() {
				got, err := read(save(kind.text))
				page := how == "Windows-1252" || how == "Shift-JIS"
				switch {
				case err == nil && got == want:
				case err != nil && page && strings.Contains(err.Error(), filepath.Base(kind.file)) && place.MatchString(err.Error()):
				default:
					t.Errorf("%s: got %s, %v; want %s", how, got, err, want)
				}
			}
		})
	}
}

func TestCheckRecognizesNodeFileWithCR(t *testing.T) {
	file := write(t, t.TempDir(), "node.yaml", "# a comment\rnode: {name: n1, location: here, nam: x}\r")
	if _, err := lineFor("check", "FILE")(file); err == nil || !strings.Contains(err.Error(), "node.nam: unknown key") {
		t.Errorf("got %v; want the unknown key of a node file", err)
	}
}
