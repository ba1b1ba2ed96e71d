package azure

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"meridian/configs/importing"
)

// noteDuplicates reports the duplicate keys of a file, of which the JSON decoder keeps the last.
func (im *importer) noteDuplicates(root node, data []byte) {
	if plain, _ := plainJSON(data); json.Valid(plain) { // otherwise it was YAML
		im.checkValue(json.NewDecoder(bytes.NewReader(plain)), node{file: root.file}, false)
	}
}

// checkValue checks the next value of a decoder. Duplicates in prose are harmless.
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
	}
}

func (im *importer) checkMembers(d *json.Decoder, at node, prose bool) {
	proseKeys := []string{
		"description", "displayname", "metadata", "title", "summary", "tags", "comments", "terms",
		"paths", "components", "definitions",
	}
	seen := map[string]bool{}
	for d.More() {
		token, _ := d.Token()
		key := importing.Text(token)
		member := node{file: at.file, path: join(at.path, key)}
		if seen[key] && !prose {
			im.change(member, "duplicate key %q; using the last value", importing.Printable(key))
		}
		seen[key] = true
		im.checkValue(d, member, prose || slices.Contains(proseKeys, strings.ToLower(key)))
	}
}
