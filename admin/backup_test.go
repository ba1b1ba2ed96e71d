package admin_test

import (
	"compress/gzip"
	"context"
	"io"
)

func (c *fakeCluster) Backup(context.Context) (func(io.Writer) error, error) {
	return func(w io.Writer) error { return gzip.NewWriter(w).Close() }, nil
}

func backupRequests() []orderRequest {
	return []orderRequest{{"POST", "/v1/backup", "", 200, false, ""}}
}
