package configs

import (
	"cmp"
	"crypto/ed25519"
	"encoding/hex"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"time"

	"meridian/configs/netparse"
	"meridian/configs/yamldoc"
	"meridian/dnsserver/dnsconfig"
	"meridian/internal/network/dnswire"
	"meridian/internal/text/textfile"
	"meridian/routing"
)

// compiler holds what all parts of a compilation share. Each part converts some sections of the document, and
// reports inconsistencies between their values. The decoder has already checked each value individually.
type compiler struct {
	doc     *ServiceDocument
	bundle  *Bundle
	r       *yamldoc.Report
	options Options

	out      *Service
	zone     dnswire.Name // empty if the document's zone is invalid
	patterns map[string]*regexp.Regexp

	excused    map[string]bool // see refuseUnsafe
	inheriting map[string]bool // see policy.Program.DependsOnInheritance; nil unless an import is compiled
}

// Compile validates the document and converts it to a Service. If there are errors, it
// returns all errors and warnings as Problems. Otherwise the warnings are in
// Service.Warnings. Compile may be called repeatedly on one Bundle, but not
// concurrently.
func (b *Bundle) Compile(o Options) (*Service, error) {
	return b.compile(o, nil)
}

func (b *Bundle) compile(o Options, inheriting map[string]bool) (*Service, error) {
	c := &compiler{
		doc: &b.doc, bundle: b, r: b.r.Clone(), options: o, patterns: map[string]*regexp.Regexp{},
		excused: map[string]bool{}, inheriting: inheriting,
	}
	c.out = &Service{
		Name: lower(b.doc.Name), Hash: b.Hash, Plan: &routing.Plan{}, Names: routing.LocationNames{},
		MaxTeamTTL:       uint32(cmp.Or(b.doc.Safety.MaxTeamTTL, defaultMaxTeamTTL)),
		AllowOpening:     b.doc.Safety.AllowOpening,
		Latency:          b.File(b.doc.Geo.Latency),
		BackendSecrets:   map[string][]string{},
		SecretPlaces:     map[string][]string{},
		HTTPS:            map[routing.EndpointID]dnsconfig.ServiceBinding{},
		LocationHTTPS:    map[routing.LocationName]dnsconfig.ServiceBinding{},
		ForeignKeys:      map[dnswire.Name][]dnswire.Record{},
		Derived:          map[routing.ProfileName]bool{},
		FailoverDelays:   map[routing.ProfileName]time.Duration{},
		ClientCacheTimes: map[routing.ProfileName]time.Duration{},
		profileAt:        map[routing.ProfileName]int{},
		zoneAt:           map[dnswire.Name]int{},
	}
	c.r.Check(yamldoc.Top("name"), netparse.CheckLabel(c.out.Name))
	c.zone = yamldoc.Parsed(c.r, b.doc.Zone, yamldoc.Top("zone"), dnswire.ParseHostName)
	c.compileParts()
	if c.out.Warnings = c.r.Sorted(); c.r.Failed() {
		return nil, c.out.Warnings
	}
	b.excused.Store(&c.excused)
	return c.out, nil
}

// compileParts builds each part from the earlier ones that it needs. The order of the steps also decides which
// error is reported if a key has several.
func (c *compiler) compileParts() {
	secrets := &secretCompiler{compiler: c, caBundles: map[string]caBundle{}}
	secrets.clientCertificates()
	secrets.compileNamedValues()

	locations := &locationCompiler{compiler: c}
	locations.compile()
	c.primaryAndTrustedNodes()

	checks := &checkCompiler{c, secrets, yamldoc.SpecOf(reflect.TypeFor[MonitorDocument]())}
	profiles := &profileCompiler{compiler: c, locations: locations, checks: checks, byName: c.out.profileAt}
	profiles.compile()

	zones := &zoneCompiler{compiler: c, profiles: profiles}
	zones.compile()
	zones.nameServerTTL()
	zones.allowedSources()
	zones.dnssec()
	locations.httpsRecords()
	locations.overrides()
	c.learning()
	locations.safety()
	c.checkAllowRemoval()
	(&drillCompiler{c, locations, profiles}).compile()
	secrets.updates()
	(&autoscaleCompiler{c, secrets, locations}).compile()

	backends := &backendCompiler{compiler: c, secrets: secrets, locations: locations, checks: checks}
	backends.compile()
	secrets.clientAuth()
	(&apiCompiler{compiler: c, secrets: secrets, backends: backends}).compile()
	profiles.warnOfBypass()
	(&listenerCompiler{c, locations, profiles, backends}).compile()

	hosts := &hostCompiler{c, secrets, locations, profiles, zones}
	monitors := &monitorCompiler{c, secrets, locations, checks, profiles}
	hosts.indexHosts()
	c.out.ClientNames = hosts.clientNames()
	hosts.checkTargetLoops()
	hosts.checkGatewayLoops()
	hosts.checkRedirectLoops()
	hosts.findUses()
	hosts.directNames()
	hosts.withholdHTTPSRecords()
	profiles.suggestSingleActive()
	monitors.activationRules()
	monitors.compile()
	hosts.mentionCheckedHosts()
	hosts.hostHeaders()
	hosts.certificates()
	(&notificationCompiler{c, secrets, locations}).compile()
	(&playbookCompiler{c, secrets, locations}).compile()
	(&accessCompiler{c, secrets}).compile()

	profiles.checkPlan()
	hosts.checkResidency()
	hosts.findUnbound()
}

// pattern compiles a regular expression once for all entries of the document.
func (c *compiler) pattern(text string) *regexp.Regexp {
	if c.patterns[text] == nil {
		c.patterns[text] = regexp.MustCompile(text)
	}
	return c.patterns[text]
}

// gatewayName is the name of the gateway profile.
func (c *compiler) gatewayName() routing.ProfileName { return routing.ProfileName(c.out.Name) }

// uniqueLabel checks that the name of list entry i, at p, is a DNS label that no
// earlier entry has.
func (c *compiler) uniqueLabel(name string, taken map[string]int, i int, p *yamldoc.Path) {
	if c.r.Check(p, netparse.CheckLabel(name)) {
		c.r.Unique(taken, name, i, p, "%s is already the name of %s[%d]; names must be unique", yamldoc.Quote(name),
			p.Up.Up.Name)
	}
}

// checkAllowRemoval checks the syntax of the safety.allowRemoval entries. It cannot
// check the names, because they refer to the previous plan.
func (c *compiler) checkAllowRemoval() {
	for i, entry := range c.doc.Safety.AllowRemoval {
		kind, name, _ := strings.Cut(entry, "/")
		named := name != "" && slices.Contains([]string{"api", "operation", "policies", "jwt", "listener", "name"}, kind)
		if !named && entry != "policies" && entry != "certificates" {
			c.r.Fail(yamldoc.Top("safety").Key("allowRemoval").Item(i), "%s: must be api/NAME, operation/API/NAME, policies, policies/API, "+
				"policies/API/OPERATION, jwt/API, listener/NAME, name/DNSNAME or certificates", yamldoc.Quote(entry))
		}
	}
}

// NodeKey identifies a trusted node by its public key or its ID.
type NodeKey struct {
	Name string
	Key  []byte // Ed25519 public key; nil if ID is set
	ID   string // 32 lowercase hexadecimal digits; empty if Key is set
}

// primaryAndTrustedNodes compiles primaryNode and nodeKeys.
func (c *compiler) primaryAndTrustedNodes() {
	c.out.PrimaryNode = lower(c.doc.PrimaryNode)
	if c.doc.PrimaryNode != "" {
		c.r.Check(yamldoc.Top("primaryNode"), netparse.CheckLabel(c.out.PrimaryNode))
	}
	names, keys := map[string]int{}, map[string]int{}
	for i, d := range c.doc.NodeKeys {
		p := yamldoc.Top("nodeKeys").Item(i)
		key := NodeKey{Name: lower(d.Name)}
		c.r.Check(p.Key("name"), netparse.CheckLabel(key.Name))
		if id, err := hex.DecodeString(d.Key); err == nil && len(id) == 16 {
			key.ID = hex.EncodeToString(id)
		} else if key.Key = textfile.ParseKey(d.Key, ed25519.PublicKeySize); key.Key == nil {
			c.r.Fail(p.Key("key"), "%s must be a 32-byte public key in base64 or hexadecimal, or a node id of 32 hexadecimal digits", yamldoc.Quote(d.Key))
		}
		const already = "is the same as in nodeKeys[%d]; list each node once"
		c.r.Unique(names, key.Name, i, p.Key("name"), already)
		c.r.Unique(keys, string(key.Key)+key.ID, i, p.Key("key"), already)
		c.out.NodeKeys = append(c.out.NodeKeys, key)
	}
}

func lower(s string) string { return strings.ToLower(s) }

// isPrintable reports whether text has only visible characters and spaces.
func isPrintable(text string) bool {
	return !strings.ContainsFunc(text, func(r rune) bool { return r < ' ' || r == 0x7f })
}

// note adds a suggestion about the key at p, which only `meridian check` shows.
func (c *compiler) note(p *yamldoc.Path, message string) {
	c.out.Notes = append(c.out.Notes, c.r.Problem(p, message))
}
