package scope

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"meridian/configs"
	"meridian/internal/network/dnswire"
)

// A team owns a CNAME record if its token lists both the record's name and the profile that it points to.
// The team could create a profile of that name, so the record gives it no further name or certificate.

// listsName reports whether a token could create a profile with a DNS name.
func (x *Index) listsName(profiles []string, name string) bool {
	return slices.Contains(profiles, x.canonical(name))
}

func (x *Index) canonical(name string) string {
	return string(configs.CanonicalProfileName(string(x.service.Zones[0].Origin), name))
}

func (x *Index) ownsRecord(profiles []string, r *dnswire.Record) bool {
	target, _ := r.Target()
	return r.Type == dnswire.TypeCNAME && x.listsName(profiles, string(r.Name)) && x.listsName(profiles, string(target))
}

// ownsRecordSet is Owns for NAME:TYPE. The record need not exist.
func (x *Index) ownsRecordSet(profiles []string, set string) bool {
	name, rrtype, _ := strings.Cut(set, ":")
	if !strings.EqualFold(rrtype, "CNAME") || !x.listsName(profiles, name) {
		return false
	}
	name = x.canonical(name)
	return !slices.ContainsFunc(x.records(), func(r dnswire.Record) bool {
		return x.canonical(string(r.Name)) == name && !x.ownsRecord(profiles, &r)
	})
}

// records returns the static records of all zones.
func (x *Index) records() []dnswire.Record { return x.changedRecords(&configs.Service{}) }

// changedRecords returns at least the static records that another plan lacks.
func (x *Index) changedRecords(other *configs.Service) (all []dnswire.Record) {
	for i := range x.service.Zones {
		zone := &x.service.Zones[i]
		all = append(append(all, zone.ChangedRecords(other.Zones)...), x.service.ForeignKeys[zone.Origin]...)
	}
	return all
}

// recordsNotIn returns the static records that another plan lacks.
func (x *Index) recordsNotIn(other *Index) []dnswire.Record {
	text := func(r dnswire.Record) string { return fmt.Sprintln(r.Name, r.Type, r.TTL, r.Data()) }
	known := map[string]bool{}
	for _, r := range other.changedRecords(x.service) {
		known[text(r)] = true
	}
	return slices.DeleteFunc(x.changedRecords(other.service), func(r dnswire.Record) bool { return known[text(r)] })
}

// checkRecords rejects all changes of static records except those of the team's CNAME records.
func (c change) checkRecords() error {
	added, removed := c.after.recordsNotIn(c.before), c.before.recordsNotIn(c.after)
	for _, r := range slices.Concat(added, removed) {
		if !c.before.ownsRecord(c.profiles, &r) {
			return errors.New("would change, but " + recordRule)
		}
	}
	for _, r := range added {
		isNew := !slices.ContainsFunc(removed, func(old dnswire.Record) bool { return old.Name == r.Name })
		switch target, _ := r.Target(); {
		case !c.after.has(profile.named(c.after.canonical(string(target)))):
			return fmt.Errorf("would point %s to %s, which is not a profile", r.Name, target)
		case !slices.Contains(c.profiles, c.after.ownerOfHost(string(r.Name))):
			return fmt.Errorf("would add %s, which hostnames assigns to another profile", r.Name)
		case r.TTL > max(c.maxTTL(), configs.RecordTTL):
			return fmt.Errorf("would give %s a ttl of more than %d", r.Name, max(c.maxTTL(), configs.RecordTTL))
		case isNew && c.before.hasForeignWildcard(c.profiles, r.Name):
			return fmt.Errorf("would add %s below a wildcard record, which requires an unrestricted token", r.Name)
		}
	}
	return c.checkRecordUsers()
}

const recordRule = "a team can change only a CNAME record whose name and target its token lists with --profile"

// hasForeignWildcard reports whether a name is below a static wildcard of another owner in the same zone.
// checkHosts protects wildcard profiles.
func (x *Index) hasForeignWildcard(profiles []string, name dnswire.Name) bool {
	var origins []dnswire.Name
	for i := range x.service.Zones {
		origins = append(origins, x.service.Zones[i].Origin)
	}
	origin, _ := dnswire.ZoneOf(origins, name)
	return slices.ContainsFunc(x.records(), func(r dnswire.Record) bool {
		covers := r.Name.IsWildcard() && r.Name.IsSubdomainOf(origin) && name.IsSubdomainOf(r.Name.Parent())
		return covers && !x.ownsRecord(profiles, &r)
	})
}

// checkRecordUsers rejects a change of records that affects more than the team's own names: the destination of
// a backend or a policy, or an unassigned name that has a CNAME record to one of them.
func (c change) checkRecordUsers() error {
	for _, o := range c.objects() {
		if !c.modifies(o) && !slices.Equal(c.before.resolvers[o], c.after.resolvers[o]) {
			return fmt.Errorf("would redirect the requests of %s, which requires an unrestricted token", o)
		}
	}
	for _, host := range slices.Sorted(maps.Keys(c.after.service.Hosts)) {
		if c.before.ownerOfHost(host) == cluster && !c.after.listsName(c.profiles, host+".") {
			return fmt.Errorf("would also give the team the host name %q", host)
		}
	}
	return nil
}
