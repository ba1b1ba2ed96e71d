package planstore

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/node/base/statefile"
)

// storedPlan is the format of a plan on disk.
type storedPlan struct {
	Term   uint64          `json:"term,omitempty"`
	Serial uint32          `json:"serial"`
	Source string          `json:"source"`
	Bundle json.RawMessage `json:"bundle"`
}

// Plan is a plan that was read from disk but has not been compiled.
type Plan struct {
	Version intent.PlanVersion
	Source  string
	Bundle  *configs.Bundle
}

// Encode returns a plan in the format that it has on disk.
func Encode(v intent.PlanVersion, source string, b *configs.Bundle) ([]byte, error) {
	bundle, err := b.Encode()
	if err != nil {
		return nil, err
	}
	// The bundle is the last field. The encoder would spend most of its time on validating it.
	head, err := json.Marshal(storedPlan{Term: v.Term, Serial: uint32(v.Seq), Source: source})
	return slices.Concat(bytes.TrimSuffix(head, []byte("null}")), bundle, []byte("}")), err
}

// decodePlan reuses the equal parts of similar, which may be nil.
func decodePlan(data []byte, similar *configs.Bundle) (stored storedPlan, kept *Plan, err error) {
	if err := json.Unmarshal(data, &stored); err != nil {
		return stored, nil, err
	}
	b, err := configs.DecodeSuccessor(similar, stored.Source, stored.Bundle)
	if err != nil {
		return stored, nil, err
	}
	v := intent.PlanVersion{Term: cmp.Or(stored.Term, 1), Seq: uint64(stored.Serial), Hash: b.Hash}
	return stored, &Plan{Version: v, Source: stored.Source, Bundle: b}, nil
}

// Verify checks that data is the encoded plan with version v.
func Verify(data []byte, v intent.PlanVersion) error {
	_, kept, err := decodePlan(data, nil)
	if err != nil {
		return fmt.Errorf("reading the plan: %w", err)
	}
	if kept.Version != v {
		return fmt.Errorf("the document does not belong to plan %s", v)
	}
	return nil
}

// Restore writes an encoded plan and the list of earlier ones to a new data directory.
func Restore(state *statefile.Dir, v intent.PlanVersion, data []byte, history []Entry) error {
	return errors.Join(
		state.Disk().Save(statefile.Plan, data), state.Disk().Save(historyBlob(v), data),
		state.SaveJSON(historyIndexBlob, history),
	)
}
