package externaldns

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
)

// propertyPrefix is how ExternalDNS passes on the annotations that begin with webhook-meridian-.
const propertyPrefix = "webhook/meridian-"

const annotationNames = "routing-method, weight, priority, geo-mapping, ttl, " +
	"health-protocol, health-port, health-path, health-host, health-status, health-verify"

// settings are the values of a host name's annotations, or their defaults.
type settings struct {
	method           string
	ttl              int
	weight, priority int
	targetWeights    map[string]float64 // if set, it replaces weight
	geoMapping       []string

	protocol, path, host string
	port                 int
	statuses             []object
	skipVerify           bool
}

// annotations returns the annotations of a record, without their prefix.
// ExternalDNS's own ttl annotation arrives as the record's TTL, and applies unless Meridian's is set too.
func (r *record) annotations() map[string]string {
	out := map[string]string{}
	if r.TTL > 0 {
		out["ttl"] = strconv.FormatInt(r.TTL, 10)
	}
	for _, p := range r.Properties {
		if name, ours := strings.CutPrefix(p.Name, propertyPrefix); ours {
			out[name] = p.Value
		}
	}
	return out
}

// inheritedTTL stands for the default of the plan.
const inheritedTTL = -1

func defaultSettings() settings {
	return settings{method: "Performance", ttl: inheritedTTL, weight: 100, priority: 1000, protocol: "HTTP"}
}

// with returns a copy of s with the values of annotations.
func (s settings) with(annotations map[string]string) (*settings, error) {
	for _, name := range slices.Sorted(maps.Keys(annotations)) {
		if err := s.set(name, strings.TrimSpace(annotations[name])); err != nil {
			return nil, fmt.Errorf("%s: %q: %w", name, annotations[name], err)
		}
	}
	return &s, nil
}

// addTargetWeights adds the weight of each target to the chosen annotations if the records have different set
// identifiers, which merging them loses. If a record has invalid annotations, it returns those instead.
func (s settings) addTargetWeights(chosen map[string]string, records []record) map[string]string {
	hasWeight := slices.ContainsFunc(records, func(r record) bool { return r.annotations()["weight"] != "" })
	if !hasWeight || !slices.ContainsFunc(records, func(r record) bool { return r.Set != records[0].Set }) {
		return chosen
	}
	out, weights := maps.Clone(chosen), map[string]float64{}
	for _, r := range records {
		own, err := s.with(r.annotations())
		if err != nil {
			return r.annotations()
		}
		for _, target := range r.Targets {
			weights[canonical(target)] = max(weights[canonical(target)], float64(own.weight)/float64(len(r.Targets)))
		}
	}
	encoded, _ := json.Marshal(weights) // the numbers are finite
	out["target-weights"] = string(encoded)
	return out
}

func (s *settings) set(name, value string) (err error) {
	switch name {
	case "routing-method":
		s.method, err = oneOf(value, "Performance", "Priority", "Weighted", "Geographic", "MultiValue")
	case "ttl":
		s.ttl, err = between(value, 0, math.MaxInt32)
	case "weight":
		s.weight, err = between(value, 0, 100)
	case "target-weights": // from addTargetWeights
		err = json.Unmarshal([]byte(value), &s.targetWeights)
	case "priority":
		s.priority, err = between(value, 1, 1000)
	case "geo-mapping":
		s.geoMapping = splitList(strings.ToUpper(value))
	case "health-protocol":
		s.protocol, err = oneOf(value, "HTTP", "HTTPS", "TCP", "GRPC", "GRPCS")
	case "health-port":
		s.port, err = between(value, 1, math.MaxUint16)
	case "health-path":
		s.path = value
	case "health-host":
		s.host = value
	case "health-status":
		s.statuses, err = parseStatuses(value)
	case "health-verify":
		value, err = oneOf(value, "true", "false")
		s.skipVerify = value == "false"
	default:
		err = errors.New("unknown setting; use one of " + annotationNames)
	}
	return err
}

func oneOf(value string, allowed ...string) (string, error) {
	for _, a := range allowed {
		if strings.EqualFold(a, value) {
			return a, nil
		}
	}
	return "", errors.New("must be one of " + strings.Join(allowed, ", "))
}

func between(value string, lowest, highest int) (int, error) {
	n, err := strconv.Atoi(value)
	if err != nil || n < lowest || n > highest {
		return 0, fmt.Errorf("must be a whole number between %d and %d", lowest, highest)
	}
	return n, nil
}

func splitList(value string) []string { return strings.Fields(strings.ReplaceAll(value, ",", " ")) }

func statusRange(lowest, highest int) object { return object{"min": lowest, "max": highest} }

func parseStatuses(value string) (ranges []object, _ error) {
	for _, item := range splitList(value) {
		from, to, _ := strings.Cut(item, "-")
		lowest, fromErr := between(from, 100, 599)
		highest, toErr := between(cmp.Or(to, from), lowest, 599)
		if fromErr != nil || toErr != nil {
			return nil, errors.New("must list HTTP status codes or ranges, such as 200-299,401")
		}
		ranges = append(ranges, statusRange(lowest, highest))
	}
	return ranges, nil
}

// check returns the monitorConfig of the endpoints for a host name.
func (s *settings) check(host string) object {
	host = cmp.Or(s.host, strings.Replace(host, "*", "health-check", 1))
	check := object{"protocol": s.protocol}
	if s.port != 0 {
		check["port"] = s.port
	}
	if s.protocol != "TCP" {
		check["customHeaders"] = []object{{"name": "Host", "value": host}}
	}
	if s.protocol == "HTTP" || s.protocol == "HTTPS" {
		check["path"], check["expectedStatusCodeRanges"] = cmp.Or(s.path, "/"), s.expectedStatuses()
	}
	if s.skipVerify && (s.protocol == "HTTPS" || s.protocol == "GRPCS") {
		check["tls"] = object{"validateCertificateChain": false}
	}
	return check
}

func (s *settings) expectedStatuses() []object {
	switch {
	case s.statuses != nil:
		return s.statuses
	case s.path != "":
		return []object{statusRange(200, 299)}
	}
	// A start page may ask for a login. Ingress controllers send 301, 308 and 404 without asking the application.
	return []object{statusRange(200, 299), statusRange(302, 307), statusRange(401, 403)}
}
