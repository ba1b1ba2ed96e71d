//go:build linux

package traffic

import (
	"encoding/hex"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/txtar"

	"meridian/internal/testing/hosttest"
)

// document is one archive of testdata/documents.
type document struct {
	name     string
	files    map[string]string
	requests []request
	bodies   bodies
}

// request is an HTTP request with the backend's replies, or a DNS query.
type request struct {
	message
	name        string
	replies     []message
	claims      string
	address     string
	until       string
	http2Client string
	anyScope    bool
	allHeaders  bool
	repeat      int
}

// message is an HTTP request or response.
type message struct {
	firstLine string
	headers   []string
	body      string // as written in the document
	chunked   bool
}

func readDocuments(t *testing.T) []document {
	names, _ := filepath.Glob("testdata/documents/*.txtar")
	if len(names) == 0 {
		t.Fatal("got no documents in testdata/documents")
	}
	known := readBodies(t)
	var out []document
	for _, name := range names {
		archive, err := txtar.ParseFile(name)
		must(t, err)
		d := document{name: strings.TrimSuffix(filepath.Base(name), ".txtar"), bodies: known}
		d.files = map[string]string{"node.yaml": hosttest.Read(t, "testdata/node.yaml")}
		for _, f := range archive.Files {
			d.files[f.Name] = string(f.Data)
		}
		d.files["service.yaml"] = withDefaults(d.files["service.yaml"], hosttest.Read(t, "testdata/service.yaml"))
		if d.requests, err = parseRequests(d.files["requests"]); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		out = append(out, d)
	}
	return out
}

// withDefaults adds the lines of defaults whose keys a service document does not have.
func withDefaults(service, defaults string) string {
	var added string
	for line := range strings.Lines(defaults) {
		if key, _, _ := strings.Cut(line, ":"); !strings.Contains("\n"+service, "\n"+key+":") {
			added += line
		}
	}
	return added + service
}

func parseRequests(text string) ([]request, error) {
	var out []request
	seen := map[string]bool{}
	for _, entry := range strings.Split("\n"+text, "\n> ")[1:] {
		title, lines, _ := strings.Cut(entry, "\n")
		words := strings.Fields(title)
		requests, err := expand(words[0], words[1:], lines)
		if err != nil {
			return nil, fmt.Errorf("request %s: %w", words[0], err)
		}
		for _, r := range requests {
			if seen[r.name] {
				return nil, fmt.Errorf("request %s: the name is used twice", r.name)
			}
			seen[r.name] = true
		}
		out = append(out, requests...)
	}
	if len(out) == 0 {
		return nil, fmt.Errorf("got no requests")
	}
	return out, nil
}

// expand returns one request for each combination of the values of its variables.
func expand(name string, variables []string, text string) ([]request, error) {
	if len(variables) == 0 {
		r, err := parseRequest(name, text)
		return []request{r}, err
	}
	variable, values, _ := strings.Cut(variables[0], "=")
	var out []request
	for value := range strings.SplitSeq(values, ",") {
		requests, err := expand(name+"/"+value, variables[1:], strings.ReplaceAll(text, "$"+variable, value))
		if err != nil {
			return nil, err
		}
		out = append(out, requests...)
	}
	return out, nil
}

func parseRequest(name, text string) (request, error) {
	first, rest, _ := strings.Cut(text, "\n")
	r := request{name: name, firstLine: first, repeat: 1}
	current := &r.message
	for line := range strings.SplitSeq(rest, "\n") {
		var err error
		switch word, value, _ := strings.Cut(line, " "); word {
		case "", "#":
		case "reply":
			r.replies = append(r.replies, message{firstLine: value})
			current = &r.replies[len(r.replies)-1]
		case "body":
			current.body = value
		case "chunked":
			current.chunked = true
		case "token":
			r.claims = value
		case "to":
			r.address = value
		case "until":
			r.until = value
		case "http2":
			r.http2Client = value
		case "any-scope":
			r.anyScope = true
		case "all-headers":
			r.allHeaders = true
		case "repeat":
			r.repeat, err = strconv.Atoi(value)
		default:
			if !strings.HasSuffix(word, ":") {
				err = fmt.Errorf("must be a header or one of the lines that doc.go lists")
			}
			current.headers = append(current.headers, line)
		}
		if err != nil {
			return r, fmt.Errorf("%q: %w", line, err)
		}
	}
	return r, nil
}

// body is the content of a message and its Content-Encoding.
type body struct{ name, coding, data string }

// bodies holds the lines of bodies.txt.
type bodies []body

func readBodies(t *testing.T) bodies {
	text, err := os.ReadFile("testdata/bodies.txt")
	must(t, err)
	var out bodies
	for line := range strings.Lines(string(text)) {
		if words := strings.Fields(line); len(words) > 0 && words[0] != "#" {
			data, err := hex.DecodeString(words[2])
			must(t, err)
			out = append(out, body{name: words[0], coding: strings.TrimPrefix(words[1], "-"), data: string(data)})
		}
	}
	return out
}

// parse returns the body that a "body" line describes.
func (known bodies) parse(text string) (body, error) {
	if name, ok := strings.CutPrefix(text, "@"); ok {
		for _, b := range known {
			if b.name == name {
				return b, nil
			}
		}
		return body{}, fmt.Errorf("body %q is not in bodies.txt", name)
	}
	if m := regexp.MustCompile(`^(\d+)\*(.+)`).FindStringSubmatch(text); m != nil {
		count, err := strconv.Atoi(m[1])
		return body{data: strings.Repeat(m[2], count)}, err
	}
	if strings.HasPrefix(text, `"`) {
		data, err := strconv.Unquote(text)
		return body{data: data}, err
	}
	return body{data: text}, nil
}
