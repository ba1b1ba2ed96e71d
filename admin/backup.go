package admin

import (
	"context"
	"io"
	"net/http"
	"time"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"
)

// BackupSource captures the state of the cluster, and returns a function that writes it as
// an archive. It returns api.Unavailable if the node has no plan.
type BackupSource interface {
	Backup(ctx context.Context) (write func(io.Writer) error, err error)
}

const (
	backupType = "application/gzip"
	// backupWriteTime limits the transfer of a backup, which can be far larger than other responses.
	backupWriteTime = 15 * time.Minute
)

// addBackup uses POST, so that the request is audited and rate limited like a change.
func (r *routes) addBackup() {
	serve(r, spec{
		method: http.MethodPost, path: "/v1/backup", id: "createBackup", summary: "Download a backup of the cluster's state",
		detail:    "The response is a tar.gz archive for meridian restore. Its manifest.json lists any warnings. Secrets and private keys stay encrypted.",
		responses: okResponse("The backup", backupType, &huma.Schema{Type: huma.TypeString, Format: "binary"}),
	}, func(ctx context.Context, _ *struct{}) (*huma.StreamResponse, error) {
		auditOf(ctx).Target = "backup"
		write, err := r.sources.Backup.Backup(ctx)
		return &huma.StreamResponse{Body: func(c huma.Context) {
			_, w := humago.Unwrap(c)
			_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(backupWriteTime)) // otherwise the usual limit applies
			w.Header().Set("Content-Type", backupType)
			if err := write(w); err != nil { // the client sees a truncated archive
				r.log.Warn("backup not sent", "error", err)
			}
		}}, err
	})
}
