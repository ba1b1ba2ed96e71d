package notify

import (
	"encoding/json"
	"slices"
	"strings"
	"time"

	"meridian/configs"
	"meridian/node/members/nodereport"
)

// requestBodies returns the request bodies that deliver a receiver's part of a message.
// There are none if it subscribes to nothing in the message. open holds the unresolved
// problems.
func requestBodies(service string, to *configs.Notification, m *Message, open map[string]Notice) ([][]byte, error) {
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

// slackOf builds a message with markup turned off, so *, _ and ` are literal. Slack
// still interprets &, < and >, as in the mention <!channel>, so those are escaped.
func slackOf(service string, part []Notice, more int) slackMessage {
	text := severityIcon(part) + " " + service + ": " + strings.Join(linesOf(part, more), "\n")
	return slackMessage{Text: strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;").Replace(text)}
}

// These types form the Adaptive Card that the Teams workflow "when a webhook request is
// received" expects.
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

// cardOf builds a card from text runs, which do not interpret Markdown.
func cardOf(service string, part []Notice, more int) teamsMessage {
	text := func(text, weight string) cardText {
		return cardText{"RichTextBlock", []cardRun{{"TextRun", text, weight}}}
	}
	body := []cardText{text(severityIcon(part)+" "+service, "Bolder")}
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

// maxSummary is PagerDuty's limit on the length of a summary.
const maxSummary = 1024

// alertsOf returns the PagerDuty events for a message. It triggers one alert for the
// new problems, and resolves the incidents that have no open problem left.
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
			Summary: nodereport.Cut(service+": "+strings.Join(lines, "; "), maxSummary), Source: service, Severity: worst(fresh), Time: m.At.UTC(),
			Class: fresh[0].Kind, Part: fresh[0].Subject, Details: details{lines},
		}})
	}
	for _, incident := range ended {
		out = append(out, alert{RoutingKey: to.Key, Action: "resolve", DedupKey: dedup(incident)})
	}
	return out
}

// isOpen reports whether an incident still has an unresolved problem that the receiver
// subscribes to.
func isOpen(to *configs.Notification, incident string, open map[string]Notice) bool {
	for _, n := range open {
		if n.Incident == incident && subscribes(to, &n) {
			return true
		}
	}
	return false
}

// event is the body for webhook receivers. The outer fields follow CloudEvents 1.0.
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
