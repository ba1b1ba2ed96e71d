package azure

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"meridian/configs/importing"
	"meridian/internal/text/textfile/pasted"
)

// pastedCause returns an error that names the pasted character behind a syntax error,
// or nil if there is none. plain is data without its comments.
func pastedCause(data, plain []byte, cause error) error {
	const near = 200 // bytes
	before := plain
	if syntax, ok := errors.AsType[*json.SyntaxError](cause); ok {
		before = plain[:min(len(plain), int(syntax.Offset)+utf8.UTFMax-1)]
	}
	c, found := pasted.Nearest(string(before), len(before))
	if !found || cause == nil {
		return nil
	}
	corrected, _ := plainJSON([]byte(pasted.Plain(string(data))))
	between := bytes.TrimSpace(before[c.Offset:max(c.Offset, len(before)-utf8.UTFMax)])
	if (len(between) > near || bytes.ContainsRune(between, '\n')) && !json.Valid(corrected) {
		return nil
	}
	return fmt.Errorf("invalid JSON on line %d: %v (%w)", bytes.Count(plain[:c.Offset], []byte("\n"))+1, c, cause)
}

// checkText adds notes about valid JSON that is probably a mistake: duplicate keys, and
// pasted characters in keys and values.
func (im *importer) checkText(root node, data []byte) {
	plain, _ := plainJSON(bytes.TrimPrefix(data, []byte("\ufeff")))
	if json.Valid(plain) { // otherwise it was YAML
		im.checkValue(json.NewDecoder(bytes.NewReader(plain)), node{file: root.file}, false)
	}
}

// checkValue checks the next value of a decoder. In prose, any character is fine.
func (im *importer) checkValue(d *json.Decoder, at node, prose bool) {
	token, _ := d.Token() // the text is valid
	switch token {
	case json.Delim('['):
		for i := 0; d.More(); i++ {
			im.checkValue(d, node{file: at.file, path: fmt.Sprintf("%s[%d]", at.path, i)}, prose)
		}
		_, _ = d.Token()
	case json.Delim('{'):
		im.checkMembers(d, at, prose)
		_, _ = d.Token()
	default:
		// A text with several lines is a policy or an API definition, which has its own checks.
		if text := importing.Text(token); !prose && !strings.Contains(text, "\n") {
			im.notePasted(at, text)
		}
	}
}

func (im *importer) checkMembers(d *json.Decoder, at node, prose bool) {
	proseKeys := []string{"description", "displayname", "metadata", "title", "summary", "tags", "comments", "terms", "paths", "components", "definitions"}
	seen := map[string]bool{}
	for d.More() {
		token, _ := d.Token()
		key := importing.Text(token)
		member := node{file: at.file, path: join(at.path, key)}
		if !prose {
			if seen[key] {
				im.change(member, "duplicate key %q; using the last value", importing.Printable(key))
			}
			im.notePasted(member, key)
		}
		seen[key] = true
		im.checkValue(d, member, prose || slices.Contains(proseKeys, strings.ToLower(key)))
	}
}

func (im *importer) notePasted(at node, text string) {
	if c, found := pasted.Suspect(text); found {
		im.change(at, "contains %v", c)
	}
}
