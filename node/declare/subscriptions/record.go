package subscriptions

import (
	"encoding/json"
	"fmt"

	"meridian/cluster"
	"meridian/gateway/policy/subscription"
	"meridian/node/base/replica"
)

// Limits on the records, including the markers of deleted subscriptions.
const (
	maxNames = 500_000
	maxBytes = 512 << 20
)

func declare(s *replica.Set) *replica.Table[*subscription.Subscription] {
	return replica.Declare(s, replica.Spec[*subscription.Subscription]{
		Records: cluster.RecordType[*subscription.Subscription]{
			Kind: "subscription", Parse: parseSubscription, Displaces: (*subscription.Subscription).Supersedes, MaxKeys: maxNames, MaxBytes: maxBytes,
		},
		Policy: replica.Policy{File: "subscriptions", Large: true},
		Revoke: revoke,
		Describe: func(s *subscription.Subscription) replica.Description {
			d := replica.Description{Type: "subscription", Name: s.Name, Detail: string(s.State)}
			if s.Deleted {
				d.Detail = "deleted"
			}
			return d
		},
	})
}

// revoke returns the deletion of a subscription. See replica.Spec.Revoke.
func revoke(s *subscription.Subscription) (cluster.Draft, bool) {
	deleted := *s
	deleted.Delete()
	deleted.Version = s.Version.Next(newWriter())
	body, err := json.Marshal(deleted)
	return cluster.Draft{Key: s.Name, Body: body}, err == nil
}

func parseSubscription(r cluster.Record) (*subscription.Subscription, error) {
	s := &subscription.Subscription{}
	if err := json.Unmarshal(r.Body, s); err != nil {
		return nil, fmt.Errorf("reading a subscription: %w", err)
	}
	if s.Name != r.Key {
		return nil, fmt.Errorf("record %s contains the different subscription %.80q", r.Key, s.Name)
	}
	for _, edits := range s.Version {
		if edits == 0 || edits > replica.MaxVersion {
			return nil, fmt.Errorf("subscription %s has version %d; it must be between 1 and %d", r.Key, edits, uint64(replica.MaxVersion))
		}
	}
	return s, s.Validate()
}
