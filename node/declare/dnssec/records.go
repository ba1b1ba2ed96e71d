package dnssec

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/internal/dnssec"
	"meridian/internal/network/dnswire"
	"meridian/internal/storage/secret"
	"meridian/node/base/replica"
)

var errNoSecretsKey = errors.New("node.secretsKeyFile is not set or cannot be read")

// record is the result of merging all versions of a zone's record.
type record struct {
	dnssec.Zone
	sealedWith secret.KeyID
	locked     error // why one of the versions cannot be decrypted
}

// load returns the records of all zones. A key stays in use if its record becomes
// unreadable, or is dropped because its author is no longer trusted.
func (k *Keys) load() map[dnswire.Name]record {
	ledger, ring := k.table, k.opts.Ring()
	k.mu.Lock()
	defer k.mu.Unlock()
	revision := ledger.Ledger.Revision()
	if revision == k.revision && ring == k.ring {
		return k.records
	}
	next := map[dnswire.Name]record{}
	for origin, r := range k.records {
		r.locked = nil
		next[origin] = r
	}
	for _, e := range ledger.Entries() {
		origin := dnswire.Name(e.Record.Key)
		r := next[origin]
		if z, err := decrypt(ring, origin, e.Value.Sealed); err != nil {
			r.Origin, r.locked = origin, err
		} else {
			r.Zone, r.sealedWith = dnssec.Merge(r.Zone, z), e.Value.Sealed.Box.Key()
		}
		next[origin] = r
	}
	k.records, k.revision, k.ring, k.signing = next, revision, ring, nil
	return next
}

// record returns the record of a zone, which is empty if the zone never had a key.
func (k *Keys) record(origin dnswire.Name) record {
	r := k.load()[origin]
	if k.opts.Ring() == nil {
		r.locked = errNoSecretsKey
	}
	r.Origin = origin
	return r
}

// hasRecord reports whether a zone has keys, even if this node cannot decrypt them.
func (k *Keys) hasRecord(origin dnswire.Name) bool {
	_, ok := k.load()[origin]
	return ok
}

// rewriteDropped writes the keys again whose record was dropped with its author. Every node
// does so, because that author is usually the primary.
func (k *Keys) rewriteDropped() error {
	dropped := slices.DeleteFunc(k.knownZones(), func(origin dnswire.Name) bool { return len(k.table.Of(string(origin))) > 0 })
	_, err := k.update(dropped, nil, func(*record) error { return nil })
	return err
}

func decrypt(ring *secret.Ring, origin dnswire.Name, s secret.Secret) (z dnssec.Zone, err error) {
	if ring == nil {
		return z, errNoSecretsKey
	}
	plain, err := ring.Open(s)
	if err != nil {
		return z, err
	}
	if json.Unmarshal(plain, &z) != nil || z.Origin != origin {
		return z, secret.ErrDamaged
	}
	return z, nil
}

// update edits the records of zones, and commits those that have changed. Nothing is written
// if edit fails. For change and the result, see replica.Batch.
func (k *Keys) update(origins []dnswire.Name, change *api.Change, edit func(*record) error) (*replica.Change, error) {
	k.writeMu.Lock()
	defer k.writeMu.Unlock()
	var drafts []cluster.Draft
	for _, origin := range origins {
		before := k.record(origin)
		r := before
		if err := edit(&r); err != nil {
			return nil, err
		}
		if !k.needsWrite(before, r) {
			continue
		}
		d, err := k.seal(r)
		if err != nil {
			return nil, fmt.Errorf("encrypting the DNSSEC keys of %s: %w", origin, err)
		}
		drafts = append(drafts, d)
	}
	if len(drafts) == 0 {
		return nil, nil
	}
	return k.table.Any.Commit(k.opts.Group.Context(), replica.Batch{Drafts: drafts, Change: change})
}

// needsWrite reports whether r has to be written. An unchanged record is written to merge
// concurrent versions, and to make this node its author, because records are dropped when
// their author is discarded.
func (k *Keys) needsWrite(before, r record) bool {
	if len(r.Sets) == 0 {
		return false
	}
	if !sameJSON(before.Zone, r.Zone) || before.sealedWith != r.sealedWith {
		return true
	}
	versions := k.table.Of(string(r.Origin))
	return r.locked == nil && (len(versions) != 1 || cluster.IDOf(versions[0].Record.Author) != k.table.Any.ID())
}

// seal encrypts the next version of a record. It keeps the secrets key of the last
// version, because other nodes may not have a newer one yet.
func (k *Keys) seal(r record) (cluster.Draft, error) {
	ring := k.opts.Ring()
	if ring == nil {
		return cluster.Draft{}, errNoSecretsKey
	}
	for _, e := range k.table.Of(string(r.Origin)) {
		r.Version = max(r.Version, e.Value.Sealed.Version)
	}
	r.Version++
	plain, err := json.Marshal(r.Zone)
	if err != nil {
		return cluster.Draft{}, err
	}
	origin := secret.Origin{Version: r.Version, At: time.Now(), By: "dnssec", Author: string(k.table.Any.ID())}
	sealed, err := cmp.Or(ring.Key(r.sealedWith), ring.Current()).Seal("dnssec", plain, origin)
	if err != nil {
		return cluster.Draft{}, err
	}
	body, err := json.Marshal(ZoneKeys{History: r.History, Sealed: sealed})
	return cluster.Draft{Key: string(r.Origin), Version: cluster.Version{Major: r.Version}, Body: body}, err
}

// Apply saves the records and waits until this node signs with them. It returns the error
// of saving.
func (k *Keys) Apply() error {
	k.publish()
	return k.table.Any.Save()
}

// publish waits until the DNS answers use the current keys.
func (k *Keys) publish() {
	if l := k.opts.Publisher.Load(); l != nil && !maps.Equal(l.ZoneKeys, k.ZoneKeys(l.Service)) {
		k.opts.Publisher.Republish()
		k.opts.Publisher.Flush()
	}
}

// messages returns the records of zones as messages for other nodes.
func (k *Keys) messages(origins []dnswire.Name) (out [][]byte) {
	for _, origin := range origins {
		out = append(out, k.table.Any.Messages(string(origin))...)
	}
	return out
}
