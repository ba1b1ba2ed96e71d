package scope

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"meridian/configs"
	"meridian/gateway/policy"
)

// CheckName rejects an edit that names the resource of another owner. Check would reject the
// result, but an edit that fails or changes nothing would reveal the resource's content.
func CheckName(profiles []string, before *Index, resourceKind, name string) error {
	k, claimable := map[string]kind{"api": api, "backend": backend, "file": file}[resourceKind]
	isNew := claimable && !before.has(k.named(name))
	if k != file && strings.Contains(name, "/") || !isNew && !before.Owns(profiles, resourceKind+"/"+name) {
		if resourceKind == "recordSet" {
			return fmt.Errorf("record set %q does not belong only to the token's profiles; %s", name, recordRule)
		}
		return fmt.Errorf("%s %q does not belong only to the token's profiles", resourceKind, name)
	}
	return nil
}

// CheckFiles rejects changed files that mention the secrets of others. It must pass before
// the bundle is compiled, because whether a policy compiles reveals something about the
// secrets in it.
func CheckFiles(profiles []string, before *Index, after *configs.Bundle) error {
	for _, f := range after.Files {
		if before.content[file.named(f.Name)] == string(f.Data) {
			continue
		}
		for _, name := range policy.NamedValues(f.Data) {
			for _, o := range before.uses[namedValue.named(name)] {
				if o.kind == secret && !before.owns(profiles, o) {
					return fmt.Errorf("%s %w", file.named(f.Name), cannotUse(namedValue.named(name)))
				}
			}
		}
	}
	return nil
}

// Check returns an error unless a token that is limited to profiles may make the change from
// before to after. The error names objects, but never quotes a secret.
func Check(profiles []string, grants []Grant, before, after *Index) error {
	before.addDestinations()
	after.addDestinations()
	c := change{profiles, grants, before, after}
	objects := c.objectsWith(func(o object) bool { return o.kind == api || c.modifies(o) })
	for _, o := range objects {
		if err := c.checkObject(o); err != nil {
			return fmt.Errorf("%s %w", o, err)
		}
	}
	return cmp.Or(c.checkHosts(), c.checkOtherProfiles(), c.checkTTLs(), c.checkTraffic(objects), c.checkDestinations())
}

type change struct {
	profiles      []string
	grants        []Grant
	before, after *Index
}

// objects lists the objects of both plans in a fixed order.
func (c change) objects() []object { return c.objectsWith(func(object) bool { return true }) }

// objectsWith lists the objects that meet a condition.
func (c change) objectsWith(condition func(object) bool) (out []object) {
	for o := range c.before.content {
		if condition(o) {
			out = append(out, o)
		}
	}
	for o := range c.after.content {
		if !c.before.has(o) && condition(o) {
			out = append(out, o)
		}
	}
	slices.SortFunc(out, func(a, b object) int {
		return cmp.Or(strings.Compare(string(a.kind), string(b.kind)), strings.Compare(a.name, b.name))
	})
	return out
}

// modifies reports whether the definition of an object or one of its files changes.
func (c change) modifies(o object) bool {
	before, had := c.before.content[o]
	after, has := c.after.content[o]
	return had != has || before != after ||
		slices.ContainsFunc(c.after.uses[o], func(f object) bool { return f.kind == file && c.modifies(f) })
}

func (c change) checkObject(o object) error {
	owned, stillOwned := c.before.owns(c.profiles, o), c.after.owns(c.profiles, o)
	switch {
	case !c.modifies(o):
		if o.kind == api && owned != stillOwned {
			return errors.New("would move to another profile; delete it or change its hosts first")
		}
		return nil
	case o == section.named("records"):
		return c.checkRecords()
	case !slices.Contains([]kind{profile, api, backend, file}, o.kind):
		return errors.New("would change, which requires an unrestricted token")
	case o == profile.named(c.before.service.Name):
		return errors.New("is the gateway profile, whose health check applies to all profiles")
	case c.before.has(o) && !owned:
		return errors.New("would change, but does not belong only to the token's profiles")
	case o.kind == api && strings.Contains(c.after.content[o], `"skipEnclosing":true`):
		return errors.New("has skipEnclosing, which lets it skip the access checks of others and requires an unrestricted token")
	case c.after.has(o) && !stillOwned:
		return fmt.Errorf("would not belong only to the token's profiles%s", c.hint(o))
	}
	return c.checkUses(o, o)
}

func (c change) hint(o object) string {
	switch o.kind {
	case api:
		return "; set hosts to their host names"
	case backend:
		return c.backendHint(o)
	}
	return ""
}

// backendHint explains why a backend would have another owner, which is not always because of its name.
func (c change) backendHint(o object) string {
	own := slices.IndexFunc(c.profiles, func(p string) bool {
		return strings.HasPrefix(o.name+"-", strings.TrimSuffix(p, ".")+"-")
	})
	switch {
	case own < 0:
		return fmt.Sprintf("; the name of a new backend must begin with %q", strings.TrimSuffix(c.profiles[0], ".")+"-")
	case !c.after.has(profile.named(c.profiles[own])):
		return fmt.Sprintf("; create %s first", profile.named(c.profiles[own]))
	}
	return "; another owner uses it, or has a profile that matches more of its name"
}

// checkUses checks the references of from, which is the modified object or one of the
// fragments, products, named values and certificates that become part of it.
// A team can keep a reference to the backend, file, named value, logger or profile of another owner if an
// administrator has added it. Secrets, client certificates and managed identities must be its own. It owns an
// identity for a resource if only its own policies use that pair.
// All APIs share the keys of cached values, quotas, and rate and concurrency limits, so a team's keys need
// its prefix. The cache and rateLimit settings of an API name no such key, and need no prefix.
func (c change) checkUses(modified, from object) error {
	for _, to := range c.after.uses[from] {
		// An administrator has granted the references that already exist.
		granted := from != modified || slices.Contains(c.before.uses[from], to)
		err := c.checkUse(to, granted)
		if err == nil && from.kind != namedValue && slices.Contains([]kind{fragment, product, namedValue, certificate}, to.kind) {
			err = c.checkUses(modified, to)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (c change) checkUse(to object, granted bool) error {
	switch to.kind {
	case computed:
		return fmt.Errorf("uses a %s that is not known until a request arrives; name it with a constant", to.name)
	case unset:
		return fmt.Errorf("cannot be checked until the secret of named value %q is set", to.name)
	case exposed:
		return fmt.Errorf("could reveal %s in the global policy; an administrator must move the credential to the backends or APIs that need it", to.name)
	case redirect:
		return errors.New("could be redirected to any address; remove follow-redirects from its policies and from those that it inherits")
	case key:
		if prefix, _, found := strings.Cut(to.name, ":"); !found || !slices.Contains(c.profiles, prefix) {
			return fmt.Errorf("uses a cache or counter key that other APIs could share; begin it with %q", c.profiles[0]+":")
		}
	case address: // not quoted, because it may come from a secret
		if !granted && c.before.owners[to] != nil && !c.before.owns(c.profiles, to) {
			return errors.New("cannot use the address of a backend that does not belong only to the token's profiles")
		}
	case nested:
		return c.checkUse(profile.named(to.name), granted)
	default:
		if !c.mayUse(to, granted) {
			return cannotUse(to)
		}
	}
	return nil
}

func (c change) mayUse(o object, granted bool) bool {
	if c.before.owns(c.profiles, o) {
		return true
	}
	switch o.kind {
	case backend, file: // a new one is checked as a change of its own
		return granted || !c.before.has(o) && c.after.has(o)
	case namedValue:
		return granted || !c.before.has(o) && isLiquidVariable(o.name)
	case fragment:
		owner := c.before.ownerByPrefix(o)
		return granted || owner == cluster || slices.Contains(c.profiles, owner)
	case profile, product, logger:
		return granted
	}
	return false // shared credentials are never granted, because the change could send them elsewhere
}

// isLiquidVariable reports whether an undefined name in {{ }} is safe to allow. Any other could
// later be defined as a secret, which would then be inserted into the team's policy.
func isLiquidVariable(name string) bool {
	return strings.HasPrefix(name, "body.") || strings.HasPrefix(name, "context.") || strings.Contains(name, " ")
}

func cannotUse(o object) error {
	return fmt.Errorf("cannot use %s, which does not belong only to the token's profiles", o)
}

// checkHosts rejects moving a host name to or from another owner. The only unassigned name
// that a token can take is that of its own new profile.
func (c change) checkHosts() error {
	all := maps.Clone(c.before.service.Hosts)
	maps.Copy(all, c.after.service.Hosts)
	for _, host := range slices.Sorted(maps.Keys(all)) {
		from, to := c.before.ownerOfHost(host), c.after.ownerOfHost(host)
		had, has := slices.Contains(c.profiles, from), slices.Contains(c.profiles, to)
		switch _, match := c.after.service.ProfileOf(host); {
		case from == to, had && (has || to == cluster || !c.after.has(profile.named(from))):
		case has && from == cluster && match == configs.HostDeclared:
		default:
			return fmt.Errorf("host name %q would change its owner", host)
		}
	}
	return nil
}

// checkOtherProfiles rejects changing which APIs decide the health of another profile, as
// nesting it does.
func (c change) checkOtherProfiles() error {
	before, after := c.before.apisByProfile(), c.after.apisByProfile()
	for _, name := range slices.Sorted(maps.Keys(before)) {
		if !slices.Contains(c.profiles, name) && !slices.Equal(before[name], after[name]) {
			return fmt.Errorf("the health of %s would depend on different APIs; the token must also name the profiles that are nested in its own", profile.named(name))
		}
	}
	return nil
}

func (x *Index) apisByProfile() map[string][]string {
	out, s := map[string][]string{}, x.service
	for id, uses := range s.Uses {
		var names []string
		for _, i := range uses.APIs {
			names = append(names, s.APIs[i].Name)
		}
		if name := s.Plan.Profiles[id].Name; !s.Derived[name] {
			out[string(name)] = names
		}
	}
	return out
}
