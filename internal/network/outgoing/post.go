package outgoing

import (
	"bytes"
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"
)

// Message is a JSON document to send to a webhook.
type Message struct {
	ID      string   // unchanged across retries
	URL     string   // http or https; may hold a secret
	Keys    [][]byte // signing keys; if empty, the message is not signed
	Body    []byte
	Type    string        // Content-Type of the body; application/json if empty
	Timeout time.Duration // time limit for receiving the response

	// Confidential keeps the response body out of errors, because the server may echo a secret URL
	// or message.
	Confidential bool
	// Idempotent also sends the ID as the header Idempotency-Key.
	Idempotent bool
}

// Post sends a message once and returns the start of the response body. Any 2xx status
// counts as success. If the receiver does not support m.Type, it gets the message again as plain JSON.
func Post(ctx context.Context, via http.RoundTripper, m *Message) (answer string, err error) {
	r, err := m.request(ctx, time.Now())
	if err != nil {
		return "", err
	}
	a, err := Send(via, r, m.Timeout)
	switch {
	case a != nil && a.Status == http.StatusUnsupportedMediaType && m.Type != "":
		plain := *m
		plain.Type = ""
		return Post(ctx, via, &plain)
	case a != nil && !a.OK() && m.Confidential:
		return "", a.Refused(fmt.Errorf("%s responded with status %d", r.URL.Host, a.Status))
	case a != nil && !a.OK(): // report the error status even if the body could not be read
		return "", a.Refused(fmt.Errorf("%s answered %v", r.URL.Host, a))
	case err != nil:
		return "", err
	}
	return a.String(), nil
}

// request builds the HTTP request for a message, with the headers defined by Standard Webhooks
// (standardwebhooks.com).
func (m *Message) request(ctx context.Context, now time.Time) (*http.Request, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, m.URL, bytes.NewReader(m.Body))
	if err != nil || r.URL.Host == "" || r.URL.Scheme != "http" && r.URL.Scheme != "https" {
		return nil, errors.New("the URL of the webhook is not valid") // err contains the URL, which may be secret
	}
	if user := r.URL.User; user != nil {
		password, _ := user.Password()
		r.SetBasicAuth(user.Username(), password)
	}
	id, at := messageID(m.ID), strconv.FormatInt(now.Unix(), 10)
	r.Header.Set("Content-Type", cmp.Or(m.Type, "application/json")+"; charset=utf-8")
	r.Header.Set("User-Agent", "meridian")
	r.Header.Set("Webhook-Id", id)
	r.Header.Set("Webhook-Timestamp", at)
	if m.Idempotent {
		r.Header.Set("Idempotency-Key", id)
	}
	if signed := signatures(m.Keys, id+"."+at+"."+string(m.Body)); signed != "" {
		r.Header.Set("Webhook-Signature", signed)
	}
	return r, nil
}

// signatures signs text with every key, so that receivers can verify it during a key rotation.
func signatures(keys [][]byte, text string) string {
	var out []string
	for _, key := range keys {
		mac := hmac.New(sha256.New, key)
		mac.Write([]byte(text))
		out = append(out, "v1,"+base64.StdEncoding.EncodeToString(mac.Sum(nil)))
	}
	return strings.Join(out, " ")
}

// messageID replaces unprintable characters, spaces and dots in id. Dots separate the parts of the
// signed text.
func messageID(id string) string {
	return strings.Map(func(r rune) rune {
		if r <= ' ' || r > '~' || r == '.' {
			return '-'
		}
		return r
	}, id)
}
