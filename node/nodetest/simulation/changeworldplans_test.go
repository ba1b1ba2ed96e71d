package simulation

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing/synctest"
	"time"

	"meridian/admin/api"
	"meridian/internal/catalogue"
	"meridian/internal/testing/world"
	"meridian/node"
	"meridian/node/state/snapshot"
)

// This file has the plans of a changeWorld, and the commands that apply them.

// changePlan is the document of init after some edits.
type changePlan struct {
	document   string
	policy     string // inbound statements
	revision   int    // gateways send it to the applications, unless it is 0
	deployment int    // selects the ports of the backends, or the addresses of the targets
	opens      string // safety.allowOpening
	removes    bool   // safety.allowRemoval names the policies
	partial    bool   // some traffic works although the plan is wrong
}

func (p changePlan) bundle() api.Bundle {
	var safety []string
	if p.opens != "" {
		safety = append(safety, fmt.Sprintf("allowOpening: %q", p.opens))
	}
	if p.removes {
		safety = append(safety, "allowRemoval: [policies/default]")
	}
	if safety != nil {
		p.document += "safety: {" + strings.Join(safety, ", ") + "}\n"
	}
	if p.revision > 0 {
		p.policy += setHeaderPolicy(changeRevisionHeader, fmt.Sprint(p.revision))
	}
	if p.policy == "" {
		return api.Bundle{Document: p.document}
	}
	policy := "<policies><inbound><base/>" + p.policy + "</inbound></policies>"
	return api.Bundle{
		Document: strings.Replace(p.document, "backend: nearest}", "backend: nearest, policies: {file: api.xml}}", 1),
		Files:    []api.File{{Path: "api.xml", Data: []byte(policy)}},
	}
}

func setHeaderPolicy(name, value string) string {
	return fmt.Sprintf(`<set-header name=%q exists-action="override"><value>%s</value></set-header>`, name, value)
}

// edit replaces all occurrences of a text, of which there must be at least one.
func (r *changeRun) edit(p changePlan, old, replacement string) changePlan {
	r.replace(p.document, old, replacement)
	p.document = strings.ReplaceAll(p.document, old, replacement)
	return p
}

// moveServers replaces the servers of the plan's deployment in some regions.
func (r *changeRun) moveServers(p changePlan, deployment int, sites ...worldSite) changePlan {
	for _, s := range sites {
		if !r.world.Gateways {
			p = r.edit(p, s.deployedTarget(p.deployment).String(), s.deployedTarget(deployment).String())
			continue
		}
		for m := range max(r.setup.service.members, 1) {
			p = r.edit(p, s.deployedBackend(p.deployment, m).String(), s.deployedBackend(deployment, m).String())
		}
	}
	p.deployment = deployment
	return p
}

func (s worldSite) deployedTarget(deployment int) netip.Addr {
	address := s.target[world.IPv4].As4()
	address[3] += byte(deployment)
	return netip.AddrFrom4(address)
}

func (s worldSite) deployedBackend(deployment, member int) netip.AddrPort {
	return netip.AddrPortFrom(s.backend, uint16(worldAppPort+10*deployment+member))
}

// rightPlan returns a plan that works, and whose effect the applications or clients can see.
func (r *changeRun) rightPlan() changePlan {
	p := r.plan
	if r.world.Gateways {
		p.revision++
		p.policy = oneOf(r.random, "", rateLimitPolicy(100_000))
	}
	if !r.world.Gateways || r.random.IntN(3) == 0 {
		p = r.moveServers(p, (p.deployment+1)%changeDeployments, r.net.sites...)
	}
	newProbe := r.random.IntN(4) == 0
	if newProbe {
		p = r.edit(p, "path: /status", "path: /status/a")
	}
	r.logf("right change: revision %d, deployment %d, new probe path %t", p.revision, p.deployment, newProbe)
	return p
}

// wrongPlan returns a plan that must be held, and the number of requests that it may fail.
func (r *changeRun) wrongPlan() (p changePlan, failures int) {
	if p = r.plan; r.world.Gateways && r.random.IntN(5) < 3 {
		p.policy = r.wrongPolicy()
		p.partial = strings.HasPrefix(p.policy, "<choose>") || p.policy == rateLimitPolicy(100) || p.policy == rateLimitPolicy(200)
		return p, trialFailures
	}
	switch region := r.busyRegion(); r.random.IntN(3) {
	case 0:
		r.logf("wrong change: the probe path")
		p.partial = true
		return r.edit(p, "path: /status", "path: /missing"), 0
	case 1:
		r.logf("wrong change: the servers of region %d", region)
		p.partial = true
		return r.moveServers(p, changeDeployments, r.net.sites[region]), 0
	default:
		r.logf("wrong change: all servers")
		return r.moveServers(p, changeDeployments, r.net.sites...), 0
	}
}

func rateLimitPolicy(calls int) string {
	return fmt.Sprintf(`<rate-limit-by-key calls="%d" renewal-period="60" counter-key="all"/>`, calls)
}

func (r *changeRun) wrongPolicy() string {
	policy := oneOf(r.random,
		setHeaderPolicy("Tenant", `@(context.Request.Headers["X-Tenant"][0])`),
		`<ip-filter action="allow"><address>192.0.2.1</address></ip-filter>`,
		`<return-response><set-status code="401" reason="Unauthorized"/></return-response>`,
		rateLimitPolicy([]int{10, 100, 200}[r.world.Seed/3%3]),
	)
	if region := r.busyRegion(); r.random.IntN(3) == 0 {
		condition := fmt.Sprintf(`context.Deployment.Region.Replace(" ", "").ToLower() == %q`, simLocations()[region])
		policy = fmt.Sprintf(`<choose><when condition='@(%s)'>%s</when></choose>`, condition, policy)
	}
	r.logf("wrong change: %s", policy)
	return policy
}

// changeRename is an override, and a plan that renames its object.
type changeRename struct {
	disable   api.Switch
	exclusion changeExclusion
	plan      changePlan
	newObject string // empty if the plan may be held even without the override
}

func (r *changeRun) newRename(region int) changeRename {
	site := r.net.sites[region]
	name, kind := site.location(), oneOf(r.random, "endpoint", "profile", "location")
	if r.world.Gateways && r.random.IntN(2) == 0 {
		kind = "backend"
	}
	r.logf("rename of the %s in region %d", kind, region)
	out := changeRename{
		disable:   api.Switch{Object: "endpoint/www/" + name, Property: "endpointStatus", Text: snapshot.Disabled},
		exclusion: changeExclusion{location: name}, plan: r.plan,
	}
	switch kind {
	case "backend":
		out.disable.Object, out.disable.Property = "backend/"+name+"-backend1", "backendStatus"
		out.exclusion = changeExclusion{firstBackendOf: name}
		out.plan, out.newObject = r.edit(r.plan, name+"-backend1", "renamed"), "backend/renamed"
	case "endpoint":
		if r.world.Method != world.Geographic { // init leaves the endpoints implicit
			endpoints := "    endpoints:\n"
			for _, s := range r.net.sites {
				endpoints += fmt.Sprintf("      - {name: %s, location: %[1]s}\n", s.location())
			}
			out.plan = r.edit(r.plan, "  - name: www\n", "  - name: www\n"+endpoints)
		}
		out.plan, out.newObject = r.edit(out.plan, "{name: "+name+",", "{name: renamed,"), "endpoint/www/renamed"
	case "profile":
		out.plan = r.edit(r.plan, "name: www\n", "name: renamed\n")
		out.plan.document += "records: www CNAME renamed\n"
	case "location":
		out.disable = api.Switch{Object: "location/" + name, Property: "disableGateway", Text: snapshot.True}
		out.plan.document = strings.NewReplacer(name+"\n", "uksouth\n", name+",", "uksouth,").Replace(r.plan.document)
	}
	return out
}

// changeCommand is an operator's action in progress.
type changeCommand struct {
	began  time.Time
	result func() (done bool, err error)
}

// command makes a call at a random node, in the background.
func (r *changeRun) command(
	call func(context.Context, *node.Node, api.ChangeOptions) (api.Change, error),
) changeCommand {
	n, result := r.serving(r.random.IntN(r.world.Regions)), make(chan error, 1)
	r.tasks.Go(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
		defer cancel()
		options := api.ChangeOptions{By: "operator", Reason: "test", Wait: api.WaitReachable, Timeout: changeLimit}
		_, err := call(ctx, n, options)
		result <- err
	})
	return changeCommand{time.Now(), func() (bool, error) {
		if len(result) == 0 {
			return false, nil
		}
		return true, <-result
	}}
}

func (r *changeRun) apply(p changePlan, bypass ...string) changeCommand {
	return r.command(func(ctx context.Context, n *node.Node, o api.ChangeOptions) (api.Change, error) {
		o.Bypass = bypass
		return n.Declare.Plans.Editor.PutPlan(ctx, p.bundle(), "", o)
	})
}

func (r *changeRun) rollBack(version string, bypass ...string) changeCommand {
	r.logf("rollback to %s", version)
	return r.command(func(ctx context.Context, n *node.Node, o api.ChangeOptions) (api.Change, error) {
		o.Bypass = bypass
		return n.Declare.Plans.Editor.RollbackPlan(ctx, version, o)
	})
}

func (r *changeRun) override(change api.Switch) changeCommand {
	r.logf("override of %s: %q", change.Object, change.Text)
	return r.command(func(ctx context.Context, n *node.Node, o api.ChangeOptions) (api.Change, error) {
		o.Bypass = []string{catalogue.CheckDegraded, catalogue.CheckShift}
		return n.Declare.Overrides.Switch(ctx, []api.Switch{change}, o)
	})
}

// submit applies a plan or saves it, depending on planSource. Simulated nodes poll their files, so the time of
// a saved plan is measured from when a real node's watcher would have got the event.
func (r *changeRun) submit(p changePlan) changeCommand {
	const debounce = 250 * time.Millisecond
	if r.setup.service.useAPI {
		return r.apply(p)
	}
	if p != r.saved {
		synctest.Wait() // so that no node reads only some of the files
		b, reloads := p.bundle(), r.reloadsBegun.Load()
		for _, f := range append(b.Files, api.File{Path: "service.yaml", Data: []byte(b.Document)}) {
			r.check(os.WriteFile(filepath.Join(r.dir, f.Path), f.Data, 0o600))
		}
		r.saved = p
		r.passUntil("the primary reads its file", func() bool { return r.reloadsBegun.Load() > reloads })
	}
	reloads := r.reloadsBegun.Load()
	return changeCommand{time.Now().Add(-debounce), func() (bool, error) {
		if r.reloadsEnded.Load() < reloads {
			return false, nil
		}
		if why := r.serving(0).State.Publisher.Load().Rejected; why != "" {
			return true, errors.New(why)
		}
		return true, nil
	}}
}

// restoreFile discards a wrong plan that is still in the primary's files.
func (r *changeRun) restoreFile() {
	if !r.setup.service.useAPI {
		r.complete(r.submit(r.plan), time.Second)
	}
}

func (r *changeRun) await(c changeCommand) (err error) {
	r.passUntil("the command ends", func() (done bool) {
		done, err = c.result()
		return done
	})
	r.logf("  result after %v: %v", time.Since(c.began).Round(time.Millisecond), err)
	return err
}

// complete requires a command to succeed within a limit, and lets the rest of that time pass.
func (r *changeRun) complete(c changeCommand, limit time.Duration) {
	if err := r.await(c); err != nil {
		r.fail("the change is refused: %v", err)
	}
	if took := time.Since(c.began); took > limit {
		r.t.Errorf("the change at %s took %v, want at most %v", c.began.Format(time.TimeOnly), took, limit)
	}
	r.pass(limit - time.Since(c.began))
}

func (r *changeRun) planState() api.PlanState {
	return must[api.PlanState](r.t)(r.serving(0).Declare.Plans.Status.Plan(r.t.Context()))
}
