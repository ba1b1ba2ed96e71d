package configs

// NotificationDocument defines a receiver of notifications.
type NotificationDocument struct {
	// Unique name of the receiver. It must be a DNS label.
	Name string `json:"name" rule:"required,length=63"`
	// Type of the receiver. A Webhook receiver is any HTTP service that accepts JSON.
	Type string `json:"type" rule:"required,enum=Slack|Teams|PagerDuty|Webhook"`
	// URL to send notifications to (http or https). It may refer to a named value as
	// {{name}}. Required for Webhook. Default: the value of secret for Slack and Teams,
	// https://events.pagerduty.com/v2/enqueue for PagerDuty.
	URL string `json:"url,omitempty" rule:"free,length=2000"`
	// Name of a secret. For Slack and Teams, it holds the webhook URL. For PagerDuty, it
	// holds the integration key. For Webhook, it is optional and holds one or more signing
	// keys, separated by spaces, each of 24, 32, 48 or 64 bytes in base64 or hexadecimal.
	Secret string `json:"secret,omitempty" rule:"length=64"`
	// Kinds of events to send. The value verdicts stands for health status changes, and
	// orders stands for operator overrides. Default: all events, or verdicts and problems
	// for PagerDuty.
	Events []string `json:"events,omitempty" rule:"items=5,enum=verdicts|orders|drills|plans|problems"`
	// Locations to send events for. Events that are not about a single location are always
	// sent. Default: all locations.
	Locations []string `json:"locations,omitempty" rule:"items=300,length=255"`
	// How problems are combined into alerts. With cause, each cause in the status is one alert. With
	// time, the problems that begin together are one alert. Default: cause.
	GroupBy string `json:"groupBy,omitempty" rule:"enum=cause|time"`
}
