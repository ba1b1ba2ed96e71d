package notify

import (
	"encoding/json"
	"slices"
	"strings"
	"time"

	"meridian/configs"
	"meridian/node/replica"
)

// bodies returns the requests that send a receiver its part of a message: none where
// there is nothing to say. open are the problems that are not over.
func bodies(service string, to *configs.Notification, m *Message, open map[string]Notice) ([][]byte, error) {
	part := m.part(to)
	if len(part) == 0 {
		return nil, nil
	}
	var all []any
	switch to.Type {
	case configs.Slack:
		all = append(all, slackOf(service, part, m.More))
	case configs.Teams:
		all = append(all, cardOf(service, part, m.More))
	case configs.PagerDuty:
		all = alertsOf(service, to, m, part, open)
	default:
		all = append(all, eventOf(service, m, part))
	}
	var out [][]byte
	for _, v := range all {
		body, err := json.Marshal(v)
		if err != nil {
			return nil, err
		}
		out = append(out, body)
	}
	return out, nil
}

// slackMessage is the body of Slack's incoming webhooks.
type slackMessage struct {
	Text   string `json:"text"`
	Markup bool   `json:"mrkdwn"`
	Links  bool   `json:"unfurl_links"`
	Media  bool   `json:"unfurl_media"`
}

// slackOf makes a message without markup: *, _ and ` are literal. Slack reads &, <
// and > all the same, and with them mentions such as <!channel>.
func slackOf(service string, part []Notice, more int) slackMessage {
	text := mark(part) + " " + service + ": " + strings.Join(linesOf(part, more), "\n")
	return slackMessage{Text: strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;").Replace(text)}
}

// The body of Teams' workflows "when a webhook request is received": an Adaptive Card.
type (
	teamsMessage struct {
		Type        string           `json:"type"`
		Attachments []cardAttachment `json:"attachments"`
	}
	cardAttachment struct {
		ContentType string `json:"contentType"`
		Content     card   `json:"content"`
	}
	card struct {
		Schema  string     `json:"$schema"`
		Type    string     `json:"type"`
		Version string     `json:"version"`
		Body    []cardText `json:"body"`
	}
	cardText struct {
		Type    string    `json:"type"`
		Inlines []cardRun `json:"inlines"`
	}
	cardRun struct {
		Type   string `json:"type"`
		Text   string `json:"text"`
		Weight string `json:"weight,omitempty"`
	}
)

// cardOf makes a card of text runs, in which Markdown has no meaning.
func cardOf(service string, part []Notice, more int) teamsMessage {
	text := func(text, weight string) cardText {
		return cardText{"RichTextBlock", []cardRun{{"TextRun", text, weight}}}
	}
	body := []cardText{text(mark(part)+" "+service, "Bolder")}
	for _, line := range linesOf(part, more) {
		body = append(body, text(line, ""))
	}
	return teamsMessage{"message", []cardAttachment{{
		"application/vnd.microsoft.card.adaptive",
		card{"http://adaptivecards.io/schemas/adaptive-card.json", "AdaptiveCard", "1.4", body},
	}}}
}

// alert is an event of PagerDuty's Events API v2.
type alert struct {
	RoutingKey string        `json:"routing_key"`
	Action     string        `json:"event_action"`
	DedupKey   string        `json:"dedup_key"`
	Payload    *alertPayload `json:"payload,omitempty"`
}

type alertPayload struct {
	Summary  string    `json:"summary"`
	Source   string    `json:"source"`
	Severity string    `json:"severity"`
	Time     time.Time `json:"timestamp"`
	Class    string    `json:"class,omitempty"`
	Part     string    `json:"component,omitempty"`
	Details  details   `json:"custom_details"`
}

type details struct {
	Lines []string `json:"problems"`
}

// maxSummary is the most characters that PagerDuty takes as a summary.
const maxSummary = 1024

// alertsOf triggers an alert for the problems that have begun, and resolves those whose
// last problem is over.
func alertsOf(service string, to *configs.Notification, m *Message, part []Notice, open map[string]Notice) (out []any) {
	var fresh []Notice
	var ended []string
	for _, n := range part {
		if n.State == begun {
			fresh = append(fresh, n)
		} else if n.State == over && !slices.Contains(ended, n.Incident) && !isOpen(to, n.Incident, open) {
			ended = append(ended, n.Incident)
		}
	}
	dedup := func(incident string) string { return "meridian/" + service + "/" + incident }
	if len(fresh) > 0 {
		lines := linesOf(fresh, m.More)
		out = append(out, alert{to.Key, "trigger", dedup(fresh[0].Incident), &alertPayload{
			Summary: replica.Cut(service+": "+strings.Join(lines, "; "), maxSummary), Source: service, Severity: worst(fresh), Time: m.At.UTC(),
			Class: fresh[0].Kind, Part: fresh[0].Subject, Details: details{lines},
		}})
	}
	for _, incident := range ended {
		out = append(out, alert{RoutingKey: to.Key, Action: "resolve", DedupKey: dedup(incident)})
	}
	return out
}

// isOpen reports whether a receiver knows of a problem of an incident that is not over.
func isOpen(to *configs.Notification, incident string, open map[string]Notice) bool {
	for _, n := range open {
		if n.Incident == incident && wants(to, &n) {
			return true
		}
	}
	return false
}

// event is what programs get. Its outer fields are those of CloudEvents 1.0.
type event struct {
	Version string    `json:"specversion"`
	ID      string    `json:"id"`
	Source  string    `json:"source"`
	Type    string    `json:"type"`
	Time    time.Time `json:"time"`
	Content string    `json:"datacontenttype"`
	Data    eventData `json:"data"`
}

type eventData struct {
	Service  string   `json:"service"`
	Severity string   `json:"severity"`
	Text     string   `json:"text"`
	Notices  []Notice `json:"notices"`
	More     int      `json:"more,omitempty"`
}

func eventOf(service string, m *Message, part []Notice) event {
	return event{
		"1.0", m.ID, "/meridian/" + service, "meridian.notification", m.At.UTC(), "application/json",
		eventData{service, worst(part), strings.Join(linesOf(part, m.More), "\n"), part, m.More},
	}
}
