package configs

import (
	"encoding/json"
	"slices"
	"strings"
	"time"

	"meridian/configs/netparse"
	"meridian/configs/yamldoc"
	"meridian/internal/playbook"
	"meridian/internal/text/textfile"
	"meridian/routing"
)

// defaultCallTimeout is shorter than the time for which a pause holds requests.
const defaultCallTimeout = 25 * time.Second

// playbookCompiler compiles the playbooks.
type playbookCompiler struct {
	*compiler
	secrets   *secretCompiler
	locations *locationCompiler
}

func (c *playbookCompiler) compile() {
	taken := map[string]int{}
	for i := range c.doc.Playbooks {
		d, p := &c.doc.Playbooks[i], yamldoc.Top("playbooks").Item(i)
		out := playbook.Playbook{Name: lower(d.Name)}
		if c.uniqueLabel(out.Name, taken, i, p.Key("name")); c.r.HasErrorWithin(p) {
			continue
		}
		out.From = c.locations.declared(d.From, p.Key("from"))
		if d.To != "" {
			out.To = c.locations.declared(d.To, p.Key("to"))
		}
		if out.To == out.From {
			c.r.Fail(p.Key("to"), "%s is the location that the services leave; choose another", yamldoc.Quote(d.To))
		}
		if len(d.Steps) == 0 {
			c.r.Fail(p.Key("steps"), "must list at least one step")
		}
		if !c.r.HasErrorWithin(p) {
			out.Steps, out.Back = c.steps(d.Steps, &out, p.Key("steps")), c.steps(d.Back, &out, p.Key("back"))
		}
		if !c.r.HasErrorWithin(p) {
			c.checkWhole(&out, p)
		}
		c.out.Playbooks = append(c.out.Playbooks, out)
	}
}

// steps compiles the way out or the way back.
func (c *playbookCompiler) steps(docs []PlaybookStepDocument, of *playbook.Playbook, p *yamldoc.Path) []playbook.Step {
	var out []playbook.Step
	moved := map[routing.ProfileName]bool{}
	for i := range docs {
		s := c.step(&docs[i], of, p.Item(i))
		for j, name := range s.Services {
			if moved[name] {
				c.r.Fail(p.Item(i).Key(string(s.Kind)).Item(j), "service %s has already been moved; list it once", name)
			}
			moved[name] = s.Kind == playbook.Move
		}
		if paused := playbook.Paused(out); s.Kind == playbook.Approve && len(paused) > 0 {
			c.r.Warn(p.Item(i), "requests for %s are held for only 30 s while this step waits; "+
				"ask before the pause if you can", Listed(paused))
		}
		out = append(out, s)
	}
	for i := range out {
		for _, name := range out[i].Services {
			if !moved[name] {
				c.r.Fail(p.Item(i), "nothing ends the pause of %s; add a later step \"move: [%[1]s]\"", name)
			}
		}
	}
	return out
}

func (c *playbookCompiler) step(d *PlaybookStepDocument, of *playbook.Playbook, p *yamldoc.Path) playbook.Step {
	var all []playbook.Step
	if len(d.Move) > 0 {
		all = append(all, playbook.Step{Kind: playbook.Move, Services: c.services(d.Move, of, p.Key("move"))})
	}
	if question := strings.Join(strings.Fields(d.Approve), " "); question != "" {
		all = append(all, playbook.Step{Kind: playbook.Approve, Question: question})
	}
	if len(d.Pause) > 0 {
		s := playbook.Step{Kind: playbook.Pause, Services: c.services(d.Pause, of, p.Key("pause"))}
		if _, others := of.Split(s.Services); len(others) > 0 && !c.r.HasErrorWithin(p) {
			c.r.Fail(p.Key("pause"), "%s cannot be paused; only a service with singleActive can", Listed(others))
		}
		all = append(all, s)
	}
	if d.Call != nil {
		all = append(all, c.call(d.Call, p.Key("call")))
	}
	if len(all) != 1 {
		c.r.Fail(p, "a step must have exactly one of move, approve, pause and call, and it must not be empty")
		return playbook.Step{}
	}
	return all[0]
}

func (c *playbookCompiler) call(d *PlaybookCallDocument, p *yamldoc.Path) playbook.Step {
	timeout := time.Duration(yamldoc.Or(d.Timeout, yamldoc.Duration(defaultCallTimeout)))
	c.r.CheckDuration(timeout, time.Second, time.Hour, p.Key("timeout"))
	if !netparse.ValidWebURL(d.URL) {
		c.r.Fail(p.Key("url"), "%s must be an http or https URL without credentials or a fragment", netparse.QuoteURL(d.URL))
	}
	if d.Secret == "" {
		c.r.Warn(p, "this call is not signed, so the webhook cannot tell it from a forged one; set secret")
	} else if keys := c.secrets.value(d.Secret, p.Key("secret")); !c.secrets.isPlaceholder(d.Secret, keys) {
		_, err := textfile.ParseSigningKeys(keys)
		c.r.Check(p.Key("secret"), err)
	}
	return playbook.Step{Kind: playbook.Call, URL: d.URL, Secret: d.Secret, Timeout: timeout}
}

// services resolves the services of a step, and adds those with singleActive to the playbook.
func (c *playbookCompiler) services(texts []string, of *playbook.Playbook, p *yamldoc.Path) (out []routing.ProfileName) {
	for i, text := range texts {
		name := c.profileName(text)
		out = append(out, name)
		id, known := c.out.FindProfile(string(name))
		switch _, isService := slices.BinarySearch(c.out.Services, id); {
		case !known || c.out.Derived[name]:
			c.r.Fail(p.Item(i), "unknown service %s; correct the name, or remove it from the playbook", yamldoc.Quote(text))
		case !isService:
			c.r.Fail(p.Item(i), "profile %s is only nested in other profiles; move those instead", name)
		case !c.out.hasEndpointIn(id, of.From):
			c.r.Fail(p.Item(i), "no endpoint of service %s belongs to location %s", name, of.From)
		case !c.out.hasOwnEndpointIn(id, of.From):
			c.r.Fail(p.Item(i), "service %s reaches %s only through a nested service; move that instead", name, of.From)
		case !c.out.Plan.Profiles[id].SingleActive || slices.Contains(of.SingleActive, name):
		case of.To == "":
			c.r.Fail(p.Item(i), "service %s has singleActive, so the playbook needs \"to: LOCATION\"", name)
		case !c.out.hasEndpointIn(id, of.To):
			c.r.Fail(p.Item(i), "no endpoint of service %s belongs to location %s", name, of.To)
		default:
			of.SingleActive = append(of.SingleActive, name)
		}
	}
	return out
}

// checkWhole finds the services that a playbook leaves out. They get only a warning, so that a team can add a
// service without editing the playbooks.
func (c *playbookCompiler) checkWhole(b *playbook.Playbook, p *yamldoc.Path) {
	if encoded, _ := json.Marshal(b); len(encoded) > playbook.MaxEncoded { // it has only strings and numbers
		c.r.Fail(p, "the playbook takes %d bytes, but the limit is %d; split it", len(encoded), playbook.MaxEncoded)
	}
	moved, returned := playbook.Moved(b.Steps), playbook.Moved(b.Sequence(false)[len(b.Steps):])
	if behind := playbook.Without(c.out.ServicesIn(b.From), moved); len(behind) > 0 {
		c.r.Warn(p.Key("steps"), "%s would stay behind in %s; add a move", Listed(behind), b.From)
	}
	if away := playbook.Without(moved, returned); len(away) > 0 {
		c.r.Warn(p, "%s would not return to %s; add a move under back", Listed(away), b.From)
	}
	if extra := playbook.Without(returned, moved); len(extra) > 0 {
		c.r.Fail(p.Key("back"), "%s cannot return, because there is no such move under steps", Listed(extra))
	}
}

// ServicesIn lists the services that have their own endpoint in a location.
func (s *Service) ServicesIn(location routing.LocationName) (out []routing.ProfileName) {
	for _, id := range s.Services {
		if name := s.Plan.Profiles[id].Name; !s.Derived[name] && !s.Unused(id) && s.hasOwnEndpointIn(id, location) {
			out = append(out, name)
		}
	}
	return out
}

// hasEndpointIn reports whether an endpoint of a profile, or of one that it nests, belongs to a location.
func (s *Service) hasEndpointIn(id routing.ProfileID, location routing.LocationName) bool {
	return s.reaches(id, location, nil)
}

// hasOwnEndpointIn is like hasEndpointIn, but leaves out nested services.
func (s *Service) hasOwnEndpointIn(id routing.ProfileID, location routing.LocationName) bool {
	return s.reaches(id, location, func(nested routing.ProfileID, _ map[routing.ProfileID]bool) bool {
		_, isService := slices.BinarySearch(s.Services, nested)
		return !isService
	})
}

func (s *Service) reaches(
	id routing.ProfileID, location routing.LocationName, admit func(routing.ProfileID, map[routing.ProfileID]bool) bool,
) bool {
	children := func(parent routing.ProfileID) (out []routing.ProfileID) {
		for _, e := range s.Plan.Profiles[parent].Endpoints {
			if child, nested := s.profileAt[e.Target.Profile]; nested {
				out = append(out, routing.ProfileID(child))
			}
		}
		return out
	}
	belongs := func(e routing.Endpoint) bool { return e.Home() == location }
	return slices.ContainsFunc(routing.WalkProfiles(id, children, admit), func(part routing.ProfileID) bool {
		return slices.ContainsFunc(s.Plan.Profiles[part].Endpoints, belongs)
	})
}
