package views

import (
	"meridian/internal/catalogue"
	"meridian/internal/network/fdlimit"
	"meridian/node/base/problems"
)

// reportOpenFiles reports that the process has no file descriptors left, and returns whether that is so.
func reportOpenFiles(add problems.Add) bool {
	if !fdlimit.Exhausted() {
		return false
	}
	add(catalogue.OpenFilesExhausted, "files", "this node has reached its limit of %d open files, so it cannot accept "+
		"connections, reach backends or save state. Raise the limit (LimitNOFILE with systemd), or allow fewer connections", fdlimit.Get())
	return true
}
