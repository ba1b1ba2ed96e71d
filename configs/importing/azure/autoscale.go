package azure

import (
	"cmp"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"meridian/configs/importing"
)

// autoscaleSettings is the type of settings that scale a resource by its load.
const autoscaleSettings = "microsoft.insights/autoscalesettings"

// scaling imports an autoscale setting of an API Management service. If some of its
// rules cannot be imported, the setting is imported as disabled, because it would
// behave differently without them.
func (im *importer) scaling(r *resource) {
	target := r.properties.get("targetResourceUri")
	kind, names := identityOf(target.text())
	switch {
	case kind == "" && firstUnresolved(target.v) != "":
		im.refuse(target, "cannot determine the resource to scale: %s", importing.Printable(firstUnresolved(target.v)))
		return
	case kind != "microsoft.apimanagement/service":
		im.ignore(r.node, "this setting scales %s; only autoscale settings for API Management services are imported", cmp.Or(importing.Printable(kind), "nothing"))
		return
	}
	im.setServiceName(names[0])
	name, ok := im.nameOr(r.properties.get("name").text(), r, "setting")
	if !ok {
		return
	}
	location := im.scaledLocation(r, names[0])
	if location == "" {
		im.refuse(r.node, "cannot determine the location of service %q; add the file that defines the service to the import", importing.Printable(names[0]))
		return
	}
	partly := false
	fields := im.fields(r.properties, scalingFields(&partly, location))
	if im.failed {
		return
	}
	body := table{{"name", name}}
	if partly {
		im.change(r.node, "setting %q is imported as disabled because some of its rules could not be imported; complete the rules, then set enabled: true", importing.Printable(name))
	}
	if !im.enabled(r) || partly {
		body.Set("enabled", false)
	}
	if len(im.elements[locations]) > 1 {
		im.change(r.node, "setting %q scales only %s, as in Azure; remove its locations key to scale every location", importing.Printable(name), importing.Printable(location))
	}
	body.Set("locations", []any{location})
	im.add(scaled, &element{at: r.node, name: name, body: append(body, fields...)})
}

// enabled reports whether Azure acts on a setting.
// Azure's default depends on the API version, whereas Meridian's is true.
func (im *importer) enabled(r *resource) bool {
	flag := r.properties.get("enabled")
	if why := firstUnresolved(flag.v); why != "" {
		im.change(flag, "cannot evaluate whether the setting is enabled (%s); assuming false", importing.Printable(why))
	}
	if !flag.exists() {
		im.change(r.node, "enabled is not set; assuming true")
	}
	return !flag.exists() || flag.isTrue()
}

// scaledLocation returns the location that a setting scales, which is the primary
// location of its service. If the service is not in the input, it takes the location
// from the setting and adds it to the document. It returns "" if the location cannot be
// determined.
func (im *importer) scaledLocation(r *resource, service string) string {
	if primary := im.primaries[strings.ToLower(service)]; primary != "" {
		return primary
	}
	for _, at := range []node{measuredLocation(r.properties), r.properties.get("targetResourceLocation"), r.get("location")} {
		location := at.text()
		if location == "" || hasUnresolved(location) || strings.EqualFold(location, "global") {
			continue
		}
		im.primaries[strings.ToLower(service)] = location
		if im.taken[string(locations)+"/"+locationKey(location)] == nil {
			im.change(at, "service %q is not in the input files, so location %s is created for it", importing.Printable(service), importing.Printable(location))
			units := r.properties.get("profiles").first().get("capacity").get("default")
			im.region(node{map[string]any{"sku": map[string]any{"capacity": units.v}}, at.file, at.path}, at, node{}, true)
		}
		return location
	}
	return ""
}

// measuredLocation returns the location whose metrics the first rule compares.
func measuredLocation(p node) node {
	dimension := p.get("profiles").first().get("rules").first().get("metricTrigger").get("dimensions").first()
	if !strings.EqualFold(dimension.get("DimensionName").text(), "Location") {
		return node{}
	}
	return dimension.get("Values").first()
}

// scalingFields returns the conversions for an autoscale setting that scales location.
// They set *partly if they drop a rule.
func scalingFields(partly *bool, location string) []field {
	rule := func(im *importer, n node) any {
		before := im.failed
		im.failed = false
		out := im.fields(n, []field{{name: "metricTrigger", do: trigger(location)}, {name: "scaleAction", do: object(actionFields())}})
		left := im.failed
		im.failed = before
		if left {
			*partly = true
			return nil
		}
		return out
	}
	return append([]field{
		{name: "profiles", do: each(object([]field{
			{name: "name", do: profileTitle},
			{name: "capacity", do: object(members("minimum maximum default", units))},
			{name: "fixedDate", do: object([]field{{name: "timeZone", do: keepText}, {name: "start", do: localTime}, {name: "end", do: localTime}})},
			{name: "recurrence", do: object([]field{
				{name: "frequency", do: omitDefault("Week", keepText)},
				{name: "schedule", do: object(append(members("timeZone", keepText), members("days hours minutes", each(integer))...))},
			})},
			{name: "rules", do: each(rule)},
		}))},
		{name: "notifications", do: each(object([]field{
			{name: "operation", do: omitDefault("Scale", keepText)},
			{name: "email", do: mail},
			{name: "webhooks", do: each(object([]field{{name: "serviceUri", do: serviceURI}, {name: "properties", do: keepFilled}}))},
		}))},
		{name: "predictiveAutoscalePolicy", do: prediction},
	}, dropped("enabled targetResourceUri targetResourceLocation id name namePropertiesName type location tags etag kind resourceGroup systemData")...)
}

// actionFields returns the conversions for the scale action of a rule.
func actionFields() []field {
	return []field{
		{name: "direction", do: oneOf("Increase", "Decrease")},
		{name: "type", do: omitDefault("ChangeCount", oneOf("ChangeCount", "PercentChangeCount", "ExactCount"))},
		{name: "value", do: integer},
		{name: "cooldown", do: period},
	}
}

// trigger converts the metric trigger of a rule.
func trigger(location string) conversion {
	average := func(words ...string) conversion { return omitDefault("Average", oneOf(words...)) }
	return func(im *importer, n node) any {
		if kind, _ := identityOf(n.get("metricResourceUri").text()); kind != "" && kind != "microsoft.apimanagement/service" {
			im.fail(n, "metric %s of %s is not available; use a prometheus query instead", importing.Printable(n.get("metricName").text()), importing.Printable(kind))
			return nil
		}
		return im.fields(n, append([]field{
			{name: "metricName", do: metric},
			{name: "timeGrain", do: omitDefault("PT1M", omitDefault("0:01:00", period))},
			{name: "statistic", do: average("Average", "Min", "Max", "Sum", "Count")},
			{name: "timeWindow", do: period},
			{name: "timeAggregation", do: average("Average", "Minimum", "Maximum", "Total", "Count", "Last")},
			{name: "operator", do: oneOf("GreaterThan", "GreaterThanOrEqual", "LessThan", "LessThanOrEqual", "Equals", "NotEquals")},
			{name: "threshold", do: numeric},
			{name: "dividePerInstance", do: onlyTrue},
			{name: "dimensions", do: dimensions(location)},
		}, dropped("metricNamespace metricResourceUri metricResourceLocation")...))
	}
}

// metric converts the name of an API Management metric. If Meridian does not measure
// the metric, the rule is refused.
func metric(im *importer, n node) any {
	instead := map[string]string{
		"duration": "Latency95 (which is higher than the average)", "backendduration": "Latency95 (which includes the time spent in the gateway)",
		"successfulrequests": "Requests (which counts all requests)", "failedrequests": "Requests (which counts all requests)",
		"unauthorizedrequests": "Requests (which counts all requests)", "otherrequests": "Requests (which counts all requests)",
	}
	name := strings.ToLower(n.text())
	switch {
	case im.refuseUnresolved(n):
		return nil
	case name == "totalrequests":
		im.change(n, "TotalRequests is changed to the equivalent metric Requests")
		return "Requests"
	case slices.Contains([]string{"capacity", "cpupercent_gateway", "memorypercent_gateway", "requests"}, name):
		return n.text()
	}
	im.fail(n, "metric %s is not available; use %s or a prometheus query instead", importing.Printable(n.text()), cmp.Or(instead[name], "Capacity"))
	return nil
}

// dimensions drops a dimension that selects the scaled location, because each location
// is always scaled by its own metrics. Any other dimension causes the rule to be
// refused.
func dimensions(location string) conversion {
	return func(im *importer, n node) any {
		for _, item := range n.items() {
			values := item.get("Values").items()
			own := strings.EqualFold(item.get("DimensionName").text()+item.get("Operator").text(), "LocationEquals") &&
				len(values) == 1 && locationKey(values[0].text()) == locationKey(location)
			if !im.refuseUnresolved(item) && !own {
				im.fail(item, "this dimension is not supported because the gateways of %s are measured together; use a prometheus query instead", importing.Printable(location))
			}
		}
		return nil
	}
}

// units converts a number of units, raising 0 to 1.
func units(im *importer, n node) any {
	if n.text() == "0" {
		im.change(n, "0 is changed to 1, because a location without units has no load that could trigger a scale-out")
		return 1
	}
	return integer(im, n)
}

// integer converts an integer that may be written as a string.
func integer(im *importer, n node) any {
	if i, ok := intOf(n.v); ok {
		return i
	}
	return keep(im, n)
}

// omitDefault applies do unless the value equals the default.
func omitDefault(standard string, do conversion) conversion {
	return func(im *importer, n node) any {
		if strings.EqualFold(n.text(), standard) {
			return nil
		}
		return do(im, n)
	}
}

// numeric converts a number that may be written as a string.
func numeric(im *importer, n node) any {
	var out float64
	if json.Unmarshal([]byte(n.text()), &out) != nil {
		return keep(im, n)
	}
	return out
}

// keepFilled copies a value unless it is empty.
func keepFilled(im *importer, n node) any {
	if empty(n.v) {
		return nil
	}
	return keep(im, n)
}

// serviceURI converts the URL of a webhook. A query string often contains a key, so
// such a URL is not copied but replaced with a reference to a secret.
func serviceURI(im *importer, n node) any {
	if !strings.Contains(n.text(), "?") {
		return keepText(im, n)
	}
	name := "autoscale-webhook"
	for i := 2; im.taken[string(namedValues)+"/"+name] != nil; i++ {
		name = fmt.Sprintf("autoscale-webhook-%d", i)
	}
	im.change(n, "the URL is not copied because it may contain a key; store it with: meridian secret set %s", name)
	im.add(namedValues, &element{at: n, name: name, body: table{{"name", name}, {"secret", name}}})
	return "{{" + name + "}}"
}

// mail drops the email settings, and adds a note if they have any recipients.
func mail(im *importer, n node) any {
	if n.get("sendToSubscriptionAdministrator").isTrue() || n.get("sendToSubscriptionCoAdministrators").isTrue() || len(n.get("customEmails").items()) > 0 {
		im.ignore(n, "email notifications are not supported; use a webhook to a service that sends email")
	}
	return nil
}

// prediction drops the predictive autoscale settings, and adds a note if they are
// enabled.
func prediction(im *importer, n node) any {
	if mode := n.get("scaleMode").text(); mode != "" && !strings.EqualFold(mode, "Disabled") {
		im.ignore(n, "predictive autoscale is not supported; use a recurring profile that starts before the expected load")
	}
	return nil
}

// period converts a duration. The az command writes durations as "1:30:00" or "7 days,
// 0:00:00".
func period(im *importer, n node) any {
	match := regexp.MustCompile(`^(?:(\d{1,3}) days?, )?(\d{1,2}):(\d\d):(\d\d)$`).FindStringSubmatch(n.text())
	if match == nil {
		return keepText(im, n)
	}
	var sum time.Duration
	for i, unit := range []time.Duration{24 * time.Hour, time.Hour, time.Minute, time.Second} {
		count, _ := strconv.Atoi(match[i+1])
		sum += time.Duration(count) * unit
	}
	return sum.String()
}

// localTime converts a time that is local to the profile's time zone. It removes the
// UTC suffix that Azure appends regardless of the zone.
func localTime(im *importer, n node) any {
	if im.refuseUnresolved(n) {
		return nil
	}
	return strings.TrimSuffix(strings.TrimSuffix(n.text(), "Z"), "+00:00")
}

// profileTitle converts the name of an autoscale profile. The Azure portal stores a
// JSON object as the name of the profile that follows a recurring one.
func profileTitle(im *importer, n node) any {
	if im.refuseUnresolved(n) {
		return nil
	}
	if v, err := parse([]byte(n.text())); err == nil {
		if before := (node{v: v}).get("for").text(); before != "" {
			return "after " + before
		}
	}
	return n.text()
}
