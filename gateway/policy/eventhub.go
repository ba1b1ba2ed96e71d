package policy

import (
	"context"
	"strings"

	"meridian/gateway/policy/eventlog"
)

// eventHubKind is <log-to-eventhub>, which queues a message for a logger of the node file.
// Loggers are defined there so that a plan cannot choose where a node writes.
func eventHubKind() kind {
	return kind{
		name: "log-to-eventhub", in: everywhere, content: anything,
		attributes: []attr{{name: "logger-id", required: true, want: wantName, refers: RefLogger}, {name: "partition-id", code: true}, {name: "partition-key", code: true}},
		compile:    compileEventHub,
	}
}

func compileEventHub(c *compiler, e *element, t terms) runner {
	message := c.value(e, attr{name: "message", code: true})
	if message == nil {
		return nil
	}
	logger := strings.TrimSpace(t["logger-id"].constant())
	if !t["logger-id"].hasSecret() {
		c.depend(t["logger-id"], Dependency{Kind: NeedsLogger, Name: logger})
	}
	return func(_ context.Context, r *run) error {
		event := eventlog.Event{
			Time: r.now(), Logger: logger, Region: r.x.Deployment.Region, API: r.x.API.ID, RequestID: r.x.RequestID,
			PartitionID: t["partition-id"].text(r), PartitionKey: t["partition-key"].text(r),
		}
		if err := performed(func() error { event.Message = message.text(r); return nil }); r.excuses(r.step, err) {
			event.Message = "The message could not be evaluated, because the body is partial or cannot be decoded."
		} else if err != nil {
			return err
		}
		if r.x.DryRun || r.x.Services.LogEvent == nil {
			return r.did("event for the logger " + logger + " (not sent)")
		}
		r.x.Services.LogEvent(event)
		return nil
	}
}
