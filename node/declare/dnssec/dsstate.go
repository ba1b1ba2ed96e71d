package dnssec

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/configs"
	"meridian/internal/catalogue"
	"meridian/internal/dnssec"
	"meridian/internal/network/dnswire"
	"meridian/node/base/members"
	"meridian/node/base/members/rpc"
	"meridian/node/base/replica"
)

const (
	// methodStoreDS sends DS states to a node, which applies and saves them.
	methodStoreDS rpc.Method[[][]byte, rpc.None] = "dnssec.storeDS"
	// commitTime is how long a plan may take from its safety checks to being served.
	commitTime = time.Minute
)

// dsRecord is the replicated DS state of a zone, which is stored under the zone's name. It is
// separate from the keys, because nodes without the secrets key need it.
type dsRecord struct {
	// Writes is a version vector, so a record only replaces those that its author had seen.
	Writes map[cluster.NodeID]uint64 `json:"writes"`
	State  dnssec.DSState            `json:"state"`
}

func declareDS(s *replica.Set) *replica.Table[dsRecord] {
	return replica.Declare(s, replica.Spec[dsRecord]{
		Records: cluster.RecordType[dsRecord]{Kind: "ds", Parse: parseDSRecord, Displaces: dsRecord.displaces, MaxKeys: maxZones, MaxPerKey: replica.MaxNodes},
		Policy:  replica.Policy{File: "dnssec-ds"},
	})
}

func parseDSRecord(r cluster.Record) (out dsRecord, err error) {
	if err := json.Unmarshal(r.Body, &out); err != nil {
		return out, fmt.Errorf("reading the DS state of %s: %w", r.Key, err)
	}
	if own := out.Writes[cluster.IDOf(r.Author)]; own == 0 || own != r.Version.Major || slices.Max(slices.Collect(maps.Values(out.Writes))) > replica.MaxVersion {
		return out, fmt.Errorf("the DS state of %s has an invalid version", r.Key)
	}
	return out, nil
}

func (a dsRecord) displaces(b dsRecord) bool { return a.includes(b) && !b.includes(a) }

func (a dsRecord) includes(b dsRecord) bool {
	for id, n := range b.Writes {
		if a.Writes[id] < n {
			return false
		}
	}
	return true
}

// loadDS returns the stored DS states. Like a key, a state stays in use if its record is
// dropped because its author was discarded.
func (k *Keys) loadDS() map[dnswire.Name]dnssec.DSState {
	k.mu.Lock()
	defer k.mu.Unlock()
	revision := k.dsTable.Ledger.Revision()
	if revision == k.dsRevision {
		return k.dsStates
	}
	next := map[dnswire.Name]dnssec.DSState{}
	for _, e := range k.dsTable.Entries() {
		origin, s := dnswire.Name(e.Record.Key), e.Value.State
		if other, ok := next[origin]; ok {
			s = dnssec.MergeDS(other, s)
		}
		next[origin] = s
	}
	for origin, s := range k.dsStates {
		if _, ok := next[origin]; !ok {
			next[origin] = s
		}
	}
	k.dsStates, k.dsRevision = next, revision
	return next
}

// dsState returns the DS state of a zone. If none is stored, it is derived from the record of
// the keys, which is all that older releases wrote.
func (k *Keys) dsState(origin dnswire.Name) dnssec.DSState {
	if s, ok := k.loadDS()[origin]; ok {
		return s
	}
	p := k.load()[origin].Parent
	if left := time.Until(p.Settled); len(p.DS) == 0 && left > 0 {
		return dnssec.DSState{MayExist: true, TTL: left}
	}
	return dnssec.DSState{}.See(p)
}

// updateDS edits the DS states of zones, and commits those that have changed or whose record
// was dropped. For change and the result, see replica.Batch.
func (k *Keys) updateDS(origins []dnswire.Name, change *api.Change, edit func(dnswire.Name, dnssec.DSState) dnssec.DSState) (*replica.Change, error) {
	k.dsWriteMu.Lock()
	defer k.dsWriteMu.Unlock()
	var drafts []cluster.Draft
	for _, origin := range origins {
		versions := k.dsTable.Of(string(origin)) // first, so that the state includes them all
		before, known := k.loadDS()[origin]
		next := dsRecord{Writes: map[cluster.NodeID]uint64{}, State: edit(origin, k.dsState(origin))}
		if sameJSON(before, next.State) && (len(versions) > 0 || !known) {
			continue
		}
		for _, e := range versions {
			for id, n := range e.Value.Writes {
				next.Writes[id] = max(next.Writes[id], n)
			}
		}
		// The time keeps a node that was restored from a backup from using a number again.
		version := max(next.Writes[k.dsTable.Any.ID()]+1, uint64(max(time.Now().UnixMilli(), 0)))
		next.Writes[k.dsTable.Any.ID()] = version
		body, err := json.Marshal(next)
		if err != nil {
			return nil, fmt.Errorf("encoding the DS state of %s: %w", origin, err)
		}
		drafts = append(drafts, cluster.Draft{Key: string(origin), Version: cluster.Version{Major: version}, Body: body})
	}
	if len(drafts) == 0 {
		return nil, nil
	}
	// A full disk must not keep a node from acting on a DS record.
	batch := replica.Batch{Drafts: drafts, Change: change, Bypass: []string{catalogue.CheckStored}}
	return k.dsTable.Any.Commit(k.opts.Group.Context(), batch)
}

func sameJSON(a, b any) bool {
	x, _ := json.Marshal(a)
	y, _ := json.Marshal(b)
	return bytes.Equal(x, y)
}

// followPlan updates the DS states with the offers of a plan, and completes the release of
// zones that it has stopped signing.
func (k *Keys) followPlan(s *configs.Service, primary bool) error {
	signed := signedZones(s)
	_, err := k.updateDS(k.knownZones(), nil, func(origin dnswire.Name, state dnssec.DSState) dnssec.DSState {
		switch {
		case !primary || state.ReleasedBy == "":
		case state.ReleasedBy == s.Hash:
			state = state.Clear()
		case time.Since(k.releasedAt) > commitTime:
			state.ReleasedBy = ""
		}
		if !slices.Contains(signed, origin) {
			return state
		}
		// Other nodes record only an offer that the primary has missed, because their plan may be outdated.
		if ds := k.offer(s, origin); ds != "" && (primary || !state.MayExist && ds != state.Offered) {
			state = state.Offer(ds)
		}
		return state
	})
	return err
}

// offer returns the DS record that this node offers under a plan, or "" if there is none.
func (k *Keys) offer(s *configs.Service, origin dnswire.Name) string {
	if !offers(s.DNSSECOf(origin)) {
		return ""
	}
	return k.record(origin).OfferedDS()
}

func offers(c configs.DNSSEC) bool { return c.Enabled && !c.DeleteDS }

// knownZones lists the zones that have keys or a DS state.
func (k *Keys) knownZones() []dnswire.Name {
	origins := slices.AppendSeq(slices.Collect(maps.Keys(k.load())), maps.Keys(k.loadDS()))
	slices.Sort(origins)
	return slices.Compact(origins)
}

// storeDS waits until all name servers have applied and saved the DS states.
func (k *Keys) storeDS(ctx context.Context) (err error) {
	var messages [][]byte
	for _, e := range k.dsTable.Entries() {
		messages = append(messages, e.Message())
	}
	_, failed := members.CallAll(ctx, k.opts.Members, k.nameServers(), methodStoreDS, messages, syncTimeout, k.handleStoreDS)
	for name, why := range failed {
		err = errors.Join(err, fmt.Errorf("storing the DS state on node %s: %w", name, why))
	}
	return err
}

func (k *Keys) handleStoreDS(_ context.Context, _ cluster.NodeID, messages [][]byte) (rpc.None, error) {
	err := k.dsTable.Any.Receive(messages)
	k.publish()
	return rpc.None{}, errors.Join(err, k.dsTable.Any.Save())
}
