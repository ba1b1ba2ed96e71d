package resource

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"meridian/admin/api"
)

// DocumentName is the file name in the problems of an edited document.
const DocumentName = "service.json"

// Explain rewrites an error about this document for a caller who has never seen its text. It
// removes line numbers, and replaces list positions with the names of resources. It works on
// the message, because positions also occur in sentences and in the responses of other nodes.
func (d *Document) Explain(err error) error {
	e, ok := errors.AsType[*api.Error](err)
	if !ok {
		return err
	}
	lines := regexp.MustCompile(regexp.QuoteMeta(DocumentName) + `:\d+:\d+: | \(line \d+ of the records\)`)
	paths := regexp.MustCompile(`[\w.]+\[\d+\](\.\w+|\[\d+\])*`)
	return &api.Error{Kind: e.Kind, Detail: paths.ReplaceAllStringFunc(lines.ReplaceAllString(e.Detail, ""), d.namePath)}
}

// namePath turns profiles[1].endpoints[0].weight into `endpoint "shop/us": weight`.
func (d *Document) namePath(path string) string {
	var kind api.ResourceKind
	var names []string
	owner := d.root
	for _, k := range api.ResourceKinds() {
		rest, inList := strings.CutPrefix(path, k.List+"[")
		digits, rest, _ := strings.Cut(rest, "]")
		entries, _ := lookup(owner, k.List).([]any)
		if i, err := strconv.Atoi(digits); err == nil && inList && k.Parent == kind.Name && i < len(entries) {
			kind, owner, path = k, asObject(entries[i]), strings.TrimPrefix(rest, ".")
			names = append(names, nameOf(k, owner))
		}
	}
	if names == nil {
		return path
	}
	return strings.TrimSuffix(fmt.Sprintf("%s %q: %s", kind.Noun, strings.Join(names, "/"), path), ": ")
}
