package mtls

import (
	"crypto/x509/pkix"
	"encoding/asn1"
	"fmt"
	"slices"
	"strings"
)

// attributeTypes lists the attributes of distinguished names by object identifier. The
// first label of each is the one that .NET prints.
func attributeTypes() [][]string {
	return [][]string{
		{"2.5.4.3", "CN"},
		{"2.5.4.4", "SN"},
		{"2.5.4.5", "SERIALNUMBER"},
		{"2.5.4.6", "C"},
		{"2.5.4.7", "L"},
		{"2.5.4.8", "S", "ST"},
		{"2.5.4.9", "STREET"},
		{"2.5.4.10", "O"},
		{"2.5.4.11", "OU"},
		{"2.5.4.12", "T", "TITLE"},
		{"2.5.4.13", "Description"},
		{"2.5.4.17", "PostalCode"},
		{"2.5.4.42", "G", "GN", "GIVENNAME"},
		{"2.5.4.43", "I", "INITIALS"},
		{"2.5.4.46", "dnQualifier"},
		{"2.5.4.97", "OID.2.5.4.97", "organizationIdentifier"},
		{"0.9.2342.19200300.100.1.1", "OID.0.9.2342.19200300.100.1.1", "UID"},
		{"0.9.2342.19200300.100.1.25", "DC"},
		{"1.2.840.113549.1.9.1", "E", "EMAIL", "EMAILADDRESS"},
	}
}

// labelOf returns the label that .NET prints for an attribute type, which is given as
// an object identifier or as any of its labels. It returns "" for an unknown label.
func labelOf(text string) string {
	text = strings.TrimPrefix(strings.ToUpper(strings.TrimSpace(text)), "OID.")
	for _, row := range attributeTypes() {
		if slices.ContainsFunc(row, func(label string) bool { return strings.EqualFold(label, text) }) {
			return row[1]
		}
	}
	if text == "" || strings.Trim(text, "0123456789.") != "" {
		return ""
	}
	return "OID." + text
}

// decodeName returns the parts of a DER-encoded name, the most specific one first.
func decodeName(der []byte) pkix.RDNSequence {
	var name pkix.RDNSequence
	if _, err := asn1.Unmarshal(der, &name); err != nil {
		return nil
	}
	slices.Reverse(name)
	return name
}

// FormatName returns a DER-encoded distinguished name as .NET prints it, such as
// `CN=client, O="Contoso, Inc.", S=Illinois, C=US`. Policies compare this text.
func FormatName(der []byte) string { return strings.Join(NameParts(der), ", ") }

// NameParts returns the parts that FormatName joins.
func NameParts(der []byte) []string {
	var parts []string
	for _, set := range decodeName(der) {
		var attributes []string
		for _, a := range set {
			value := fmt.Sprint(a.Value)
			if value == "" || value != strings.TrimSpace(value) || strings.ContainsAny(value, ",+=\"\n<>#;") {
				value = `"` + strings.ReplaceAll(value, `"`, `""`) + `"`
			}
			attributes = append(attributes, labelOf(a.Type.String())+"="+value)
		}
		parts = append(parts, strings.Join(attributes, " + "))
	}
	return parts
}

// NameAttribute returns the most specific value of an attribute, such as CN, in a
// DER-encoded name. It returns "" if there is none.
func NameAttribute(der []byte, label string) string {
	for _, set := range decodeName(der) {
		for _, a := range set {
			if labelOf(a.Type.String()) == label {
				return fmt.Sprint(a.Value)
			}
		}
	}
	return ""
}

// Name is a distinguished name in a form that can be compared.
type Name struct{ attributes []string } // sorted, each as LABEL=value

// ParseName parses a distinguished name such as `CN=client, O="Contoso, Inc."`. Special
// characters in a value may be quoted, as in .NET, or escaped with a backslash.
func ParseName(text string) (Name, error) {
	var name Name
	for rest := text; ; {
		key, after, found := strings.Cut(rest, "=")
		label := labelOf(key)
		if !found || label == "" {
			return Name{}, fmt.Errorf("%q is not a distinguished name such as CN=client, O=\"Contoso, Inc.\", C=US", text)
		}
		var value string
		value, rest, found = cutValue(after)
		name.attributes = append(name.attributes, normalizeAttribute(label, value))
		if !found {
			slices.Sort(name.attributes)
			return name, nil
		}
	}
}

// cutValue reads an attribute value up to the next separator, and reports whether there
// is one.
func cutValue(text string) (value, rest string, more bool) {
	var out []byte
	quoted := false
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case quoted && strings.HasPrefix(text[i:], `""`), !quoted && c == '\\' && i+1 < len(text):
			i++
			out = append(out, text[i])
		case c == '"':
			quoted = !quoted
		case !quoted && strings.IndexByte(",;+", c) >= 0:
			return string(out), text[i+1:], true
		default:
			out = append(out, c)
		}
	}
	return string(out), "", false
}

// normalizeAttribute removes surrounding spaces and the case of ASCII letters. Other
// letters are kept, so that a lookalike such as the Kelvin sign does not equal a k.
func normalizeAttribute(label, value string) string {
	return label + "=" + lowerASCII(strings.Trim(value, " "))
}

func lowerASCII(text string) string {
	out := []byte(text)
	for i, c := range out {
		if 'A' <= c && c <= 'Z' {
			out[i] = c + 'a' - 'A'
		}
	}
	return string(out)
}

// SameText reports whether two values are equal, apart from the case of ASCII letters.
func SameText(a, b string) bool { return lowerASCII(a) == lowerASCII(b) }

// Matches reports whether a DER-encoded name has exactly the attributes of n, in any
// order.
func (n Name) Matches(der []byte) bool {
	var attributes []string
	for _, set := range decodeName(der) {
		for _, a := range set {
			attributes = append(attributes, normalizeAttribute(labelOf(a.Type.String()), fmt.Sprint(a.Value)))
		}
	}
	slices.Sort(attributes)
	return len(attributes) > 0 && slices.Equal(attributes, n.attributes)
}
