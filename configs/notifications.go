package configs

import (
	"cmp"
	"maps"
	"slices"

	"meridian/configs/netparse"
	"meridian/configs/yamldoc"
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
}

// notificationCompiler compiles the receivers of notifications.
type notificationCompiler struct {
	*compiler
	secrets   *secretCompiler
	locations *locationCompiler
}

// compile converts the receivers of notifications.
func (c *notificationCompiler) compile() {
	taken := map[string]int{}
	for i := range c.doc.Notifications {
		d, p := &c.doc.Notifications[i], yamldoc.Top("notifications").Item(i)
		out := Notification{Name: lower(d.Name), Type: d.Type, Events: d.Events}
		c.uniqueLabel(out.Name, taken, i, p.Key("name"))
		if d.Locations != nil {
			out.Locations = slices.Sorted(maps.Keys(c.locations.allDeclared(d.Locations, p.Key("locations"))))
		}
		if !c.r.HasErrorWithin(p) {
			c.receiver(d, &out, p)
		}
		c.out.Notifications = append(c.out.Notifications, out)
	}
}

// receiver sets the URL, key and events of a receiver according to its type.
func (c *notificationCompiler) receiver(d *NotificationDocument, out *Notification, p *yamldoc.Path) {
	url := c.secrets.expand(d.URL, p.Key("url"))
	plain := url == d.URL && url != "" // a URL with a named value is not validated, because the value may be a secret
	if plain {
		yamldoc.Parsed(c.r, url, p.Key("url"), netparse.ServiceURI)
	}
	secret := c.secrets.value(d.Secret, p.Key("secret"))
	switch d.Type {
	case Slack, Teams:
		if (url == "") == (secret == "") {
			c.r.Fail(p, "exactly one of url and secret must be set; preferably, store the webhook URL with meridian secret set and put the secret's name in secret")
		}
		if plain {
			c.r.Warn(p.Key("url"), "anyone who can read the plan can use this URL to post to the channel; store it as a secret and set secret instead")
		}
		out.URL = cmp.Or(secret, url)
	case PagerDuty:
		if secret == "" {
			c.r.Fail(p, "secret is required; set it to the name of a secret that holds a PagerDuty Events API v2 integration key")
		}
		out.URL, out.Key = cmp.Or(url, DefaultPagerDuty), secret
		if slices.ContainsFunc(d.Events, func(e string) bool { return e != AboutVerdicts && e != AboutProblems }) {
			c.r.Fail(p.Key("events"), "PagerDuty only receives events that need a response; use verdicts (health status changes), problems, or both")
		}
	default:
		if url == "" {
			c.r.Fail(p, "url is required; set it to the URL that receives the notifications")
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
