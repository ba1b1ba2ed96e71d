package scope

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"unicode"

	"meridian/configs"
	"meridian/configs/nodefile"
	"meridian/gateway/policy"
	"meridian/routing"
)

// kind is a type of object, as error messages name it.
type kind string

const (
	profile     kind = "profile"
	api         kind = "API"
	backend          = kind(policy.RefBackend)
	certificate      = kind(policy.RefCertificate)
	fragment         = kind(policy.RefFragment)
	logger           = kind(policy.RefLogger)
	key              = kind(policy.RefKey)
	unset            = kind(policy.RefUnset)
	identity         = kind(policy.RefIdentity)
	exposed          = kind(policy.RefExposed)
	redirect         = kind(policy.RefRedirect)
	secret      kind = "secret"
	namedValue  kind = "named value"
	product     kind = "product"
	file        kind = "file"
	section     kind = "section"  // any other top-level key of the document
	address     kind = "address"  // host and port of a backend
	nested      kind = "nested"   // a nested profile, which keeps its owner
	computed    kind = "computed" // a reference that depends on the request
)

// object is a node of the graph.
type object struct {
	kind kind
	name string
}

// named returns an object of the kind, with its name in canonical form.
func (k kind) named(name string) object {
	needsFolding := strings.ContainsFunc(name, func(r rune) bool { return r > unicode.MaxASCII || 'A' <= r && r <= 'Z' })
	if needsFolding && slices.Contains([]kind{profile, api, backend, certificate, product}, k) {
		name = strings.ToLower(strings.ToUpper(name)) // equal wherever strings.EqualFold is true
	}
	return object{k, name}
}

func (o object) String() string {
	if o == defaultBackend() {
		return "the default backend"
	}
	return fmt.Sprintf("%s %q", o.kind, o.name)
}

// defaultBackend is gateway.backend of the node files.
func defaultBackend() object { return object{kind: backend} }

// cluster owns the objects that no limited token can own. It is not a valid profile name.
const cluster = ""

// Index holds the objects of a plan and their owners. It is safe for concurrent use.
type Index struct {
	service *configs.Service
	content map[object]string // the definition of each object in the bundle
	uses    map[object][]object
	owners  map[object][]string // may have duplicates
	targets map[string]string   // the profile of each health target

	destinationsOnce sync.Once // see addDestinations
	destinations     map[object][]destination
	resolvers        map[object][]object           // the profiles that an object's destinations resolve through
	expanded         map[profileUse]bool           // visited by addTargets
	endpoints        map[object][]routing.Endpoint // by profile
	locationPorts    map[destination]bool          // the ports of locations that every team may probe
}

// NewIndex indexes a bundle and the service that it compiles to. The default backend and the
// secrets in the node file, which may be nil, belong to the cluster.
// The primary checks edits, so the default backends in other nodes' files are not recognized as the cluster's.
func NewIndex(b *configs.Bundle, s *configs.Service, n *nodefile.Node) *Index {
	size := len(s.Plan.Profiles) + len(s.APIs) + len(s.Backends) + len(s.Pools) + len(b.Files)
	x := &Index{
		service: s, content: make(map[object]string, size), uses: make(map[object][]object, size),
		owners: make(map[object][]string, size), targets: make(map[string]string, len(s.Monitors)),
		destinations: map[object][]destination{}, resolvers: map[object][]object{}, expanded: map[profileUse]bool{},
		endpoints: map[object][]routing.Endpoint{}, locationPorts: map[destination]bool{},
	}
	x.addDocument(b)
	x.addProfiles()
	x.addBackends()
	x.addAPIs()
	if n != nil && n.Gateway != nil {
		x.linkURL(defaultBackend(), n.Gateway.Backend)
		if r := n.Gateway.Redis; r != nil {
			x.assign(secret.named(r.PasswordSecret), cluster)
		}
	}
	x.assignOwners()
	return x
}

func (x *Index) link(from, to object) { x.uses[from] = append(x.uses[from], to) }

func (x *Index) assignOwners() {
	x.assign(defaultBackend(), cluster)
	for i := range x.service.APIs {
		a := &x.service.APIs[i]
		for _, owner := range x.ownersOfHosts(a.Hosts) {
			x.assign(api.named(a.Name), owner)
		}
	}
	used := make(map[object]bool, len(x.content))
	for _, list := range x.uses {
		for _, o := range list {
			used[o] = true
		}
	}
	for o := range x.content {
		switch {
		case o.kind == profile:
			x.assign(o, o.name)
		case o.kind != api && !used[o]:
			x.assign(o, x.ownerByPrefix(o))
		}
	}
}

// assign adds an owner to an object and to everything that it uses.
func (x *Index) assign(o object, owner string) {
	owners := x.owners[o]
	if len(owners) > 0 && owners[len(owners)-1] == owner {
		return
	}
	x.owners[o] = append(owners, owner)
	for _, next := range x.uses[o] {
		x.assign(next, owner)
	}
}

// ownerByPrefix returns the owner of an unused object. The longest profile name takes precedence.
func (x *Index) ownerByPrefix(o object) string {
	if !slices.Contains([]kind{backend, secret, namedValue, certificate, fragment, logger}, o.kind) {
		return cluster
	}
	for end := len(o.name); end > 0; end = strings.LastIndexByte(o.name[:end], '-') {
		if p := x.profile(o.name[:end]); x.has(p) {
			return p.name
		}
	}
	return cluster
}

func (x *Index) has(o object) bool {
	_, defined := x.content[o]
	return defined
}

// owns reports whether profiles includes all owners of an object.
func (x *Index) owns(profiles []string, o object) bool {
	isListed := func(owner string) bool { return owner != cluster && slices.Contains(profiles, owner) }
	switch {
	case o.kind == profile:
		return isListed(o.name)
	case x.owners[o] == nil:
		return isListed(x.ownerByPrefix(o))
	}
	for _, owner := range x.owners[o] {
		if !isListed(owner) {
			return false
		}
	}
	return true
}

// Owns reports whether an object of the admin API, such as "endpoint/pay/us", belongs only
// to the given profiles. It is false for all kinds of object that cannot belong to a profile.
func (x *Index) Owns(profiles []string, subject string) bool {
	switch prefix, name, _ := strings.Cut(subject, "/"); prefix {
	case "profile", "endpoint", "profileLocation", "profileSteering", "profileActivation", "profileMaintenance":
		name, _, _ = strings.Cut(name, "/")
		return x.owns(profiles, x.profile(name))
	case "target":
		if _, inPlan := x.targets[name]; !inPlan && strings.Count(name, "/") == 1 { // an override outlives its endpoint
			return x.Owns(profiles, "endpoint/"+name)
		}
		return x.owns(profiles, profile.named(x.targets[name]))
	case "api":
		return x.owns(profiles, api.named(name))
	case "backend", "pool":
		return x.owns(profiles, backend.named(name))
	case "file":
		return x.owns(profiles, file.named(name))
	case "recordSet":
		return x.ownsRecordSet(profiles, name)
	case "secret":
		return x.owns(profiles, secret.named(name)) && !x.isNamedValue(secret.named(name))
	}
	return false
}

// isNamedValue reports whether a named value holds a secret. Such a secret becomes part of
// the text of policies, so setting it could change them without passing Check.
func (x *Index) isNamedValue(s object) bool {
	for o, uses := range x.uses {
		if o.kind == namedValue && slices.Contains(uses, s) {
			return true
		}
	}
	return false
}
