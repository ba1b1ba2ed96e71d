package route53

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"meridian/configs/importing"
	"meridian/internal/network/dnswire"
	"meridian/internal/text/textfile"
)

// Listing holds the records of one hosted zone, and the health checks and CIDR blocks that they use.
type Listing struct {
	Sets []RecordSet

	checks []healthCheck
	blocks []cidrBlock
}

// position identifies a JSON value in the input.
type position struct {
	file, path string
	collection string // CollectionId of the enclosing listing, if the user added one
}

func (p position) child(step string) position {
	p.path = strings.TrimPrefix(p.path+step, ".")
	return p
}

func (p position) String() string { return cmp.Or(p.path, "the file") }

type object = map[string]json.RawMessage

// Read adds the output of one or more AWS CLI commands to the listing.
// Arrays from --query work if they contain whole entries. A listing with
// a pagination token is refused as truncated, but --query removes that token. A listing does not say whether
// its zone is private.
func (l *Listing) Read(source importing.Source) error {
	data := source.Data
	err := textfile.CheckUTF8(data)
	switch {
	case err != nil:
		return err
	case len(bytes.TrimSpace(data)) == 0:
		return errors.New("the file is empty")
	}
	for decoder := json.NewDecoder(bytes.NewReader(data)); err == nil; {
		var value json.RawMessage
		var syntax *json.SyntaxError
		switch err = decoder.Decode(&value); {
		case errors.Is(err, io.EOF):
			return nil
		case errors.As(err, &syntax):
			line, near := importing.Locate(data, int(syntax.Offset)-1)
			return fmt.Errorf("line %d: invalid JSON (%w)%s; export the listing with --output json", line, err, near)
		case err != nil:
			return errors.New("the listing is truncated, because the JSON ends unexpectedly; export it again")
		}
		err = l.read(value, position{file: source.Name})
	}
	return err
}

// read adds a response, an array or a single entry.
func (l *Listing) read(value json.RawMessage, at position) error {
	const maxPath = 100 // limits nesting
	var items []json.RawMessage
	var fields object
	switch {
	case len(at.path) > maxPath:
	case json.Unmarshal(value, &fields) == nil:
		return l.readObject(value, fields, at)
	case json.Unmarshal(value, &items) == nil:
		for i, item := range items {
			if err := l.read(item, at.child(fmt.Sprintf("[%d]", i))); err != nil {
				return err
			}
		}
		return nil
	}
	return unrecognized(at)
}

func unrecognized(at position) error {
	return fmt.Errorf("%s is not the output of list-resource-record-sets, list-health-checks or list-cidr-blocks; --query must keep whole entries", at)
}

func (l *Listing) readObject(value json.RawMessage, fields object, at position) error {
	switch {
	case fields["Name"] != nil && fields["Type"] != nil:
		s := RecordSet{File: at.file, Path: at.path}
		s.Err = decodeStrictly(value, &s)
		l.Sets = append(l.Sets, s)
	case fields["HealthCheckConfig"] != nil:
		c := healthCheck{at: at}
		if json.Unmarshal(fields["Id"], &c.id) != nil {
			return fmt.Errorf("%s has a health check without an Id", at)
		}
		c.err = decodeStrictly(fields["HealthCheckConfig"], &c)
		l.checks = append(l.checks, c)
	case fields["CidrBlock"] != nil:
		b := cidrBlock{at: at}
		if json.Unmarshal(value, &b) != nil || !b.CidrBlock.IsValid() || b.LocationName == "" {
			return fmt.Errorf("%s must have a LocationName, and a CidrBlock such as 192.0.2.0/24", at)
		}
		l.blocks = append(l.blocks, b)
	default:
		return l.readResponse(fields, at)
	}
	return nil
}

func (l *Listing) readResponse(fields object, at position) error {
	for _, key := range []string{"IsTruncated", "NextToken", "NextMarker", "NextRecordName"} {
		if !slices.Contains([]string{"", "null", "false", `"false"`, `""`}, string(fields[key])) {
			return fmt.Errorf("the listing is truncated (%s is set); export it again without --max-items and --no-paginate", key)
		}
	}
	at.collection = strings.Trim(string(fields["CollectionId"]), `"`)
	err := unrecognized(at)
	for _, key := range []string{"ResourceRecordSets", "HealthChecks", "HealthCheck", "CidrBlocks"} {
		if fields[key] == nil {
			continue
		}
		if err = l.read(fields[key], at.child("."+key)); err != nil {
			break
		}
	}
	return err
}

// decodeStrictly fills in the known fields. It reports an unknown one, which may affect routing.
func decodeStrictly(value json.RawMessage, into any) error {
	decoder := json.NewDecoder(bytes.NewReader(value))
	decoder.DisallowUnknownFields()
	var mismatch *json.UnmarshalTypeError
	switch err := decoder.Decode(into); {
	case errors.As(err, &mismatch):
		return fmt.Errorf("the field %s cannot be a JSON %s", mismatch.Field, mismatch.Value)
	case err != nil:
		return fmt.Errorf("%s, which may affect routing", importing.Printable(strings.TrimPrefix(err.Error(), "json: ")))
	}
	return nil
}

// Zone returns the given zone, or else the name of the SOA record. Without either, it guesses.
func (l *Listing) Zone(given string) (zone dnswire.Name, guessed bool, err error) {
	for i := range l.Sets {
		if name, err := parseName(l.Sets[i].Name); err == nil && l.Sets[i].Type == "SOA" {
			if zone != "" && zone != name {
				return "", false, fmt.Errorf("the files contain the zones %s and %s; import one at a time", zone, name)
			}
			zone = name
		}
	}
	switch {
	case len(l.Sets) == 0:
		err = errors.New("the files contain no records; add the output of aws route53 list-resource-record-sets")
	case given != "":
		zone, err = dnswire.ParseName(given)
	case zone == "":
		if zone, guessed = l.commonDomain(), true; strings.Count(string(zone), ".") < 2 {
			err = errors.New("the listing has no SOA record; name the zone with --zone")
		}
	}
	return zone, guessed, err
}

// commonDomain returns the longest name that could be the zone of all records.
func (l *Listing) commonDomain() (zone dnswire.Name) {
	for i := range l.Sets {
		name, err := parseName(l.Sets[i].Name)
		if err != nil || name == dnswire.Root {
			continue
		}
		if l.Sets[i].Type == "CNAME" {
			name = name.Parent()
		}
		for zone = cmp.Or(zone, name); !name.IsSubdomainOf(zone) || strings.ContainsAny(string(zone), "*_"); {
			zone = zone.Parent()
		}
	}
	return zone
}
