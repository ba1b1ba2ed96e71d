package dnsimport

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"

	"meridian/internal/network/dnswire"
)

// zoneName returns the name of the zone in a file. guessed is true if only the file's name says it.
// The given name takes precedence, followed by the SOA record, the header of an export and $ORIGIN.
func zoneName(file, text, given string) (zone dnswire.Name, guessed bool, err error) {
	switch start := strings.TrimSpace(text); {
	case start == "":
		return "", false, errors.New("the file is empty")
	case strings.ContainsRune(text, 0):
		return "", false, errors.New("the file is not text, because it has NUL bytes; save it as UTF-8, " +
			"or convert BIND's raw format with named-compilezone -f raw -F text")
	case start[0] == '{' || start[0] == '[':
		return "", false, errors.New("the file is not a zone file; import the JSON of the AWS CLI with `meridian import route53`")
	}
	if err := checkCharacters(text); err != nil {
		return "", false, err
	}
	soa, origin := declaredNames(text)
	name := cmp.Or(given, soa, nameInHeader(text), origin)
	if guessed = name == ""; guessed {
		name = nameOfFile(file, text)
	}
	if name == "" {
		return "", false, errors.New("the file has no $ORIGIN and no SOA record with a full name; set the name of the zone with --zone")
	}
	if zone, err = dnswire.ParseHostName(name); err != nil {
		return "", false, fmt.Errorf("the zone's name is not supported: %w", err)
	}
	return zone, guessed, nil
}

// declaredNames returns the owner of the SOA record, and the $ORIGIN that applies to the first
// record. Each is empty if the file does not give it.
func declaredNames(text string) (soa, firstOrigin string) {
	origin, started := dnswire.Root, false
	for e := range dnswire.Entries(text) {
		if len(e.Fields) < 2 || strings.EqualFold(e.Fields[0], "$TTL") {
			continue
		}
		if strings.EqualFold(e.Fields[0], "$ORIGIN") {
			next, _ := origin.Resolve(e.Fields[1]) // the reader reports invalid names
			origin = cmp.Or(next, origin)
			continue
		}
		if !started && (origin != dnswire.Root || !startsWithHash(e)) {
			firstOrigin, started = strings.TrimSuffix(string(origin), "."), true
		}
		var r fileRecord
		if owner, _, err := r.readHeader(e); err == nil && r.rrtype == "SOA" && !startsWithHash(e) {
			if owner == "." {
				return owner, firstOrigin
			}
			if strings.EqualFold(owner+".", string(origin)) {
				owner = "@"
			}
			name, _ := origin.Resolve(owner)
			return strings.TrimSuffix(string(name), "."), firstOrigin
		}
	}
	return "", firstOrigin
}

// nameInHeader returns the zone that the comment at the top of an export names.
func nameInHeader(text string) string {
	m := regexp.MustCompile(`(?mi)^;+[ \t]*(?:domain|zone name|zone):[ \t]+([\w-]+\.[\w.-]+)\s*$`).FindStringSubmatch(header(text))
	if m == nil {
		return ""
	}
	return m[1]
}

// nameOfFile returns the zone of a file such as db.example.com or example.com.zone. Any other file
// name is used only if the text contains it.
func nameOfFile(file, text string) string {
	m := regexp.MustCompile(`(?s)^(db\.)?(.*?)(\.zone|\.db|\.dns|\.hosts)?(?:\.signed)?(?:\.txt)?$`).FindStringSubmatch(strings.ToLower(filepath.Base(file)))
	name, conventional := m[2], m[1]+m[3] != ""
	if _, err := dnswire.ParseHostName(name); err == nil && strings.Contains(name, ".") && (conventional || strings.Contains(strings.ToLower(text), name+".")) {
		return name
	}
	return ""
}
