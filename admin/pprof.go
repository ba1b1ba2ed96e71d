package admin

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"runtime/pprof"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"meridian/admin/api"
)

const pprofType = "application/octet-stream"

// pprofInput limits Seconds so that a CPU profile ends within Limits.Handle.
type pprofInput struct {
	Name    string `path:"name" enum:"profile,heap,allocs,goroutine" doc:"Kind of profile; profile is the CPU profile"`
	Seconds int    `query:"seconds" default:"10" minimum:"1" maximum:"20" doc:"Duration of a CPU profile; ignored for other kinds"`
}

// addPprof serves the runtime profiles. go tool pprof cannot send a token, so where one is needed,
// download the profile with another client first.
func (r *routes) addPprof() {
	serve(r, spec{
		method: http.MethodGet, path: "/debug/pprof/{name}", id: "getPprof", summary: "Download a runtime profile of this node",
		detail:    "The response is a profile for go tool pprof. Only one CPU profile can be recorded at a time.",
		role:      api.Admin,
		responses: okResponse("The profile", pprofType, &huma.Schema{Type: huma.TypeString, Format: "binary"}),
	}, func(ctx context.Context, in *pprofInput) (*rawAnswer, error) {
		var out bytes.Buffer
		err := r.writePprof(ctx, &out, in)
		return &rawAnswer{ContentType: pprofType, Body: out.Bytes()}, err
	})
}

func (r *routes) writePprof(ctx context.Context, w io.Writer, in *pprofInput) error {
	if p := pprof.Lookup(in.Name); p != nil {
		return p.WriteTo(w, 0)
	}
	if err := pprof.StartCPUProfile(w); err != nil {
		return api.Errorf(api.Conflict, "a CPU profile is already being recorded")
	}
	defer pprof.StopCPUProfile()
	select {
	case <-time.After(time.Duration(in.Seconds) * time.Second):
	case <-r.closing:
	case <-ctx.Done():
	}
	return ctx.Err()
}
