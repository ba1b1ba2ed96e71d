package configs

import (
	"cmp"
	"maps"
	"slices"

	"meridian/routing"
)

// Types of receivers.
const (
	Slack     = "Slack"
	Teams     = "Teams"
	PagerDuty = "PagerDuty"
	Webhook   = "Webhook"
)

// Kinds of events that a receiver can subscribe to. AboutVerdicts covers health status
// changes, and AboutOrders covers operator overrides.
const (
	AboutVerdicts = "verdicts"
	AboutOrders   = "orders"
	AboutDrills   = "drills"
	AboutPlans    = "plans"
	AboutProblems = "problems"
)

// DefaultPagerDuty is the URL of PagerDuty's Events API v2.
const DefaultPagerDuty = "https://events.pagerduty.com/v2/enqueue"

// Notification is a compiled notification receiver.
type Notification struct {
	Name      string
	Type      string                 // Slack, Teams, PagerDuty or Webhook
	URL       string                 // confidential for Slack and Teams
	Key       string                 // integration key for PagerDuty, or signing keys for a Webhook; may be empty
	Events    []string               // never empty
	Locations []routing.LocationName // nil means all locations
	ByCause   bool                   // it gets one alert for each cause, instead of the problems
}

// notifications converts the receivers of notifications.
func (c *compiler) notifications() {
	taken := map[string]int{}
	for i := range c.doc.Notifications {
		d, p := &c.doc.Notifications[i], top("notifications").item(i)
		out := Notification{Name: lower(d.Name), Type: d.Type, Events: d.Events}
		out.ByCause = cmp.Or(d.GroupBy, c.defaults.groupBy) == "cause"
		c.uniqueLabel(out.Name, taken, i, p.key("name"))
		if d.Locations != nil {
			out.Locations = slices.Sorted(maps.Keys(c.allDeclared(d.Locations, p.key("locations"))))
		}
		if !c.r.hasErrorWithin(p) {
			c.receiver(d, &out, p)
		}
		c.out.Notifications = append(c.out.Notifications, out)
	}
}

// receiver sets the URL, key and events of a receiver according to its type.
func (c *compiler) receiver(d *NotificationDocument, out *Notification, p *path) {
	url := c.expandNamedValues(d.URL, p.key("url"))
	plain := url == d.URL && url != "" // a URL with a named value is not validated, because the value may be a secret
	if plain {
		parsed(c.r, url, p.key("url"), parseServiceURI)
	}
	secret := c.secret(d.Secret, p.key("secret"))
	switch d.Type {
	case Slack, Teams:
		if (url == "") == (secret == "") {
			c.r.fail(p, "exactly one of url and secret must be set; preferably, store the webhook URL with meridian secret set and put the secret's name in secret")
		}
		if plain {
			c.r.warn(p.key("url"), "anyone who can read the plan can use this URL to post to the channel; store it as a secret and set secret instead")
		}
		out.URL = cmp.Or(secret, url)
	case PagerDuty:
		if secret == "" {
			c.r.fail(p, "secret is required; set it to the name of a secret that holds a PagerDuty Events API v2 integration key")
		}
		out.URL, out.Key = cmp.Or(url, DefaultPagerDuty), secret
		if slices.ContainsFunc(d.Events, func(e string) bool { return e != AboutVerdicts && e != AboutProblems }) {
			c.r.fail(p.key("events"), "PagerDuty only receives events that need a response; use verdicts (health status changes), problems, or both")
		}
	default:
		if url == "" {
			c.r.fail(p, "url is required; set it to the URL that receives the notifications")
		}
		out.URL, out.Key = url, secret
	}
	switch {
	case len(out.Events) > 0:
	case d.Type == PagerDuty:
		out.Events = []string{AboutVerdicts, AboutProblems}
	default:
		out.Events = []string{AboutVerdicts, AboutOrders, AboutDrills, AboutPlans, AboutProblems}
	}
}
