package playbookrunner

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptrace"
	"slices"
	"sync/atomic"

	"meridian/admin/api"
	"meridian/internal/catalogue"
	"meridian/internal/network/outgoing"
	"meridian/internal/playbook"
	"meridian/internal/text/textfile"
	"meridian/routing"
)

// callBody is the JSON that a webhook gets.
type callBody struct {
	Run      string               `json:"run"`
	Playbook string               `json:"playbook"`
	Step     int                  `json:"step"`
	Drill    bool                 `json:"drill"`
	Back     bool                 `json:"back"`
	From     routing.LocationName `json:"from"`
	To       routing.LocationName `json:"to,omitempty"`
	By       string               `json:"by"`
	Reason   string               `json:"reason,omitempty"`
}

// call sends the same body and ID in every attempt, whichever node makes it. A way back that is started again
// gets new IDs, because the database may have moved in between.
func (x *execution) call(ctx context.Context, s *playbook.Step) (string, error) {
	keys, err := x.keys(s)
	if err != nil {
		return "", err
	}
	r, step := x.run, x.entry.Step+1
	body, _ := json.Marshal(callBody{ // it has only strings and numbers
		Run: r.spec.ID, Playbook: r.Playbook.Name, Step: step, Drill: !r.RealLoss, Back: x.returning(),
		From: r.Playbook.From, To: r.Playbook.To, By: r.spec.By, Reason: r.spec.Reason,
	})
	transport := &callTransport{via: x.opts.Transport}
	response, err := outgoing.Post(ctx, transport, &outgoing.Message{
		ID: fmt.Sprintf("%s-%d-%d", r.spec.ID, step, r.WaysBack()), Idempotent: true,
		URL: s.URL, Keys: keys, Body: body, Timeout: s.Timeout,
	})
	private := outgoing.Credentials(s.URL, "")
	if err = private.Error(err); err != nil && transport.open {
		err = fmt.Errorf("%w; %w", err, errNoResponse)
	}
	return "the webhook responded with " + private.Replace(response), err
}

var errNoResponse = errors.New("the webhook may still be running")

// callTransport notes whether the webhook may still be working if the call fails.
type callTransport struct {
	via  http.RoundTripper
	open bool
}

func (t *callTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	var connected atomic.Bool
	trace := &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { connected.Store(true) }}
	response, err := t.via.RoundTrip(r.WithContext(httptrace.WithClientTrace(r.Context(), trace)))
	if t.open = connected.Load(); err == nil {
		// A proxy in front of the webhook can give up too, and a webhook can send its output while it works.
		status := response.StatusCode
		t.open = status == http.StatusBadGateway || status == http.StatusGatewayTimeout || status/100 == 2
	}
	return response, err
}

func (p *Runner) keys(s *playbook.Step) ([][]byte, error) {
	value, exists := p.opts.Secret(s.Secret)
	if s.Secret != "" && !exists {
		return nil, fmt.Errorf("node %s cannot read the secret %s", p.opts.Node, s.Secret)
	}
	return textfile.ParseSigningKeys(value)
}

// checkOpenCall keeps the way back from overtaking a webhook, which may be promoting a database.
func (p *Runner) checkOpenCall(r *run, bypass []string) error {
	nodes, _ := p.inContact()
	step, open := r.OpenCall(nodes)
	if !open || slices.Contains(bypass, catalogue.CheckPromotion) {
		return nil
	}
	return api.Errorf(api.Conflict, "the webhook of step %d has not responded, and may still be running. "+
		"Make sure that it has ended, and use --bypass %s with a reason", step+1, catalogue.CheckPromotion)
}

// Promoting returns the ID of a run that is on its way to move a service with singleActive, or "".
func (p *Runner) Promoting(name routing.ProfileName) string {
	for _, r := range p.store.all() {
		moves := func(s playbook.Step) bool { return s.Kind == playbook.Move && slices.Contains(s.Services, name) }
		ahead := r.Steps[r.Position():]
		if !r.Returning() {
			ahead = r.Steps[r.Position():r.Stay()]
		}
		if !r.Ended() && slices.ContainsFunc(ahead, moves) {
			return r.spec.ID
		}
	}
	return ""
}
