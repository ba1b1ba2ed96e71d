package notify

import (
	"encoding/json"
	"slices"
	"strconv"
	"strings"
	"time"

	"meridian/configs"
	"meridian/internal/text/shorten"
)

// maxNotices limits the notices in one request to a webhook. A larger message takes several.
const maxNotices = 100

// requestID returns the ID of the i-th request of a message.
func (m *Message) requestID(i int) string {
	if i == 0 {
		return m.ID
	}
	return m.ID + "-" + strconv.Itoa(i+1)
}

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
		for page := range slices.Chunk(withDrillStates(part), maxNotices) {
			all = append(all, eventOf(service, m, len(all), page))
		}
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

// withDrillStates sets the State of the notices about drills. Queued ones have none, because a notice with a State
// is handled as a problem, and pages.
func withDrillStates(notices []Notice) []Notice {
	notices = slices.Clone(notices)
	for i := range notices {
		if n := &notices[i]; n.Kind == "drill_running" {
			n.State = begun
		} else if n.Event == configs.AboutDrills {
			n.State = over
		}
	}
	return notices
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
	Lines    []string `json:"problems"`
	Subjects []string `json:"subjects,omitempty"` // set if the lines may summarize problems
}

const (
	// maxSummary is PagerDuty's limit on the length of a summary.
	maxSummary = 1024
	// maxSubjects keeps an event below PagerDuty's limit of 512 KB.
	maxSubjects = 1000
)

// alertsOf returns the PagerDuty events for a message. It triggers an alert for each
// incident with new problems, critical ones first, and resolves the incidents that have no
// open problem left that the receiver subscribes to.
func alertsOf(service string, to *configs.Notification, m *Message, part []Notice, open map[string]Notice) (out []any) {
	fresh, unresolved := map[string][]Notice{}, map[string]bool{}
	for _, n := range open {
		unresolved[n.Incident] = unresolved[n.Incident] || subscribes(to, &n)
	}
	var begins, ended []string
	for _, n := range criticalFirst(part) {
		switch {
		case n.State == begun:
			if fresh[n.Incident] == nil {
				begins = append(begins, n.Incident)
			}
			fresh[n.Incident] = append(fresh[n.Incident], n)
		case n.State == over && !unresolved[n.Incident] && !slices.Contains(ended, n.Incident):
			ended = append(ended, n.Incident)
		}
	}
	dedup := func(incident string) string { return "meridian/" + service + "/" + incident }
	for _, incident := range begins {
		out = append(out, alert{to.Key, "trigger", dedup(incident), payloadOf(service, m, fresh[incident])})
	}
	for _, incident := range ended {
		out = append(out, alert{RoutingKey: to.Key, Action: "resolve", DedupKey: dedup(incident)})
	}
	return out
}

// payloadOf describes the new problems of one incident.
func payloadOf(service string, m *Message, fresh []Notice) *alertPayload {
	d := details{Lines: linesOf(fresh, m.More)}
	if len(fresh) > maxUngrouped {
		for _, n := range fresh[:min(len(fresh), maxSubjects)] {
			d.Subjects = append(d.Subjects, n.Subject)
		}
	}
	return &alertPayload{
		Summary: shorten.To(service+": "+strings.Join(d.Lines, "; "), maxSummary), Source: service, Severity: worst(fresh),
		Time: m.At.UTC(), Class: fresh[0].Kind, Part: fresh[0].Subject, Details: d,
	}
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

func eventOf(service string, m *Message, page int, part []Notice) event {
	return event{
		"1.0", m.requestID(page), "/meridian/" + service, "meridian.notification", m.At.UTC(), "application/json",
		eventData{service, worst(part), strings.Join(linesOf(part, m.More), "\n"), part, m.More},
	}
}
