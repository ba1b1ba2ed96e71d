package replica

import (
	"encoding/json"
	"fmt"

	"meridian/cluster"
	"meridian/gateway/policy/subscription"
)

// SubscriptionFile is the state file that holds the subscriptions.
const SubscriptionFile = "subscriptions"

// Limits on the records of subscriptions, including the markers of deleted ones.
const (
	maxSubscriptionNames = 65_536
	maxSubscriptionBytes = 60 << 20 // they must fit in one state file
)

func parseSubscription(r cluster.Record) (*subscription.Subscription, error) {
	s := &subscription.Subscription{}
	if err := json.Unmarshal(r.Body, s); err != nil {
		return nil, fmt.Errorf("reading a subscription: %w", err)
	}
	if s.Name != r.Key {
		return nil, fmt.Errorf("record %s contains the different subscription %.80q", r.Key, s.Name)
	}
	for _, edits := range s.Version {
		if edits == 0 || edits > maxVersion {
			return nil, fmt.Errorf("subscription %s has version %d; it must be between 1 and %d", r.Key, edits, uint64(maxVersion))
		}
	}
	return s, s.Validate()
}
