package drill

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"meridian/routing"
)

// These constants limit the per-profile results. When a list is truncated, profiles that failed to
// leave the drilled location are kept first.
const (
	maxProfiles    = 2000
	keptProfiles   = 100 // maximum number of profiles in a shortened report
	namedProfiles  = 10  // maximum number of profiles named in the summary
	maxProfileName = 255
)

// Movement says whether DNS stopped sending a profile's clients to the drilled location.
type Movement string

// These are the possible results of a drill for one profile.
const (
	Moved  Movement = "moved"  // no DNS answer contains the location
	Stayed Movement = "stayed" // some clients are still sent to the drilled location

	NotRecovered Movement = "not recovered" // DNS moved, but the clients were not served elsewhere
)

// ProfileResult says how a drill affected one profile. It is preliminary while the drill is
// running.
type ProfileResult struct {
	Profile routing.ProfileName `json:"profile"`
	Result  Movement            `json:"result"`
	// Why explains a result other than Moved.
	Why string `json:"why,omitempty"`
	// Requests counts the profile's requests at all gateways during the drill.
	Requests uint64 `json:"requests,omitempty"`
	Failed   uint64 `json:"failed,omitempty"`
}

func (r ProfileResult) valid() bool {
	texts := validText(string(r.Profile), maxProfileName) && validText(string(r.Result)+r.Why, 2*maxText)
	return texts && max(r.Requests, r.Failed) <= maxCount
}

// worstFirst sorts list and truncates it to maxProfiles. Profiles that still sent clients to the
// drilled location come first, and ties are ordered by most failed requests.
func worstFirst(list []ProfileResult) []ProfileResult {
	slices.SortFunc(list, func(a, b ProfileResult) int {
		return cmp.Or(cmp.Compare(b.Result, a.Result), cmp.Compare(b.Failed, a.Failed), cmp.Compare(a.Profile, b.Profile))
	})
	return list[:min(len(list), maxProfiles)]
}

// SetProfiles replaces the per-profile results, adding any request counts from before a restart. It
// takes ownership of list.
func (r *Recorder) SetProfiles(list []ProfileResult) {
	for i := range list {
		p, earlier := &list[i], r.beforeRestart[list[i].Profile]
		p.Why, p.Requests, p.Failed = shortLine(p.Why), p.Requests+earlier.Requests, p.Failed+earlier.Failed
	}
	r.log.Profiles = worstFirst(list)
}

// profiles merges the per-profile results of all nodes. A profile's result is Stayed if any node
// reported Stayed.
func (t *Timeline) profiles() []ProfileResult {
	all := map[routing.ProfileName]ProfileResult{}
	for _, l := range t.Nodes {
		for _, p := range l.Profiles {
			sum := all[p.Profile]
			if sum.Result == Stayed {
				p.Result, p.Why = Stayed, sum.Why
			}
			p.Requests, p.Failed = p.Requests+sum.Requests, p.Failed+sum.Failed
			all[p.Profile] = p
		}
	}
	return worstFirst(slices.Collect(maps.Values(all)))
}

// Stayed lists the profiles whose DNS answers still contained the location.
func (r *Report) Stayed() (names []string) {
	for _, p := range r.Profiles {
		if p.Result == Stayed {
			names = append(names, string(p.Profile))
		}
	}
	return names
}

// stayedText names the profiles that did not leave the drilled location, or returns "" if all left.
func (r *Report) stayedText() string {
	names := r.Stayed()
	if len(names) == 0 {
		return ""
	}
	list := strings.Join(names[:min(len(names), namedProfiles)], ", ")
	if more := len(names) - namedProfiles; more > 0 {
		list += fmt.Sprintf(" and %d more", more)
	}
	return fmt.Sprintf("%s stayed in %s: %s", count(len(names), "profile"), r.Spec.Location.Label(), list)
}

const profileMethod = "each node examined the DNS answers that it could give at the end of the drill"

// stayedClause checks that every profile stopped sending clients to the drilled location. The check
// is added to every hypothesis, but is skipped unless the drill ran for its full duration.
func stayedClause(r *Report) (c Clause, violated bool) {
	c = Clause{
		Measure: "Profiles", Claim: "every drilled profile leaves the location", Verdict: NotMet,
		Measured: r.stayedText(), How: profileMethod,
	}
	return c, c.Measured != "" && r.Outcome.Cause == Expired
}

// profilesSection returns the report section with the per-profile results. The section is empty for
// reports from older releases.
func (r *Report) profilesSection() section {
	if len(r.Profiles) == 0 {
		return section{}
	}
	t := &table{Caption: "Result by profile", Head: []string{"Profile", "Result", "Requests", "Failed", "Why it stayed"}}
	if r.clients().Verdict == NotMet {
		t.Head[4] = "Why"
	}
	for _, p := range r.Profiles {
		requests, failed := none, none
		if p.Requests > 0 {
			requests, failed = fmt.Sprint(p.Requests), fmt.Sprint(p.Failed)
		}
		t.add(string(p.Profile), string(p.Result), requests, failed, orDash(p.Why))
	}
	if r.Spec.Context.DNSOnly {
		t.dropColumns(2, 4)
	}
	return section{Title: "Profiles", Table: t, Text: []string{"Method: " + profileMethod + "."}}
}
