package configs

// NotificationDocument names a receiver of notifications and its events.
type NotificationDocument struct {
	// Name of the receiver: a DNS label, unique in the service.
	Name string `json:"name" rule:"required,length=63"`
	// What the receiver is. Webhook: any program, which gets JSON.
	Type string `json:"type" rule:"required,enum=Slack|Teams|PagerDuty|Webhook"`
	// Where messages go: an http or https URL; {{name}} stands for a named value. Default: for Slack and Teams the value of secret, for PagerDuty https://events.pagerduty.com/v2/enqueue.
	URL string `json:"url,omitempty" rule:"free,length=2000"`
	// Name of a secret. Slack, Teams: the URL of the webhook. PagerDuty: the integration key. Webhook: the key that signs messages, 24, 32, 48 or 64 octets in base64 or hexadecimal digits, or several with spaces between them. Default: messages are not signed.
	Secret string `json:"secret,omitempty" rule:"length=64"`
	// What it is notified of. Default: everything; for PagerDuty verdicts and problems.
	Events []string `json:"events,omitempty" rule:"items=5,enum=verdicts|orders|drills|plans|problems"`
	// Locations it is notified of, beside what concerns no single one. Default: all.
	Locations []string `json:"locations,omitempty" rule:"items=300,length=255"`
}
