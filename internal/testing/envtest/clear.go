package envtest

import (
	"os"
	"slices"
	"strings"
)

// Clear unsets the environment variables that Meridian reads or passes to child processes. Call it
// in TestMain.
func Clear() {
	foreign := []string{
		"COLUMNS", "NO_COLOR", "NOTIFY_SOCKET", "KUBERNETES_SERVICE_HOST", "KUBERNETES_SERVICE_PORT",
	}
	for _, variable := range os.Environ() {
		name, _, _ := strings.Cut(variable, "=")
		if strings.HasPrefix(name, "MERIDIAN_") || strings.HasPrefix(name, "OTEL_") || slices.Contains(foreign, name) {
			_ = os.Unsetenv(name) // fails only for a name that cannot be set
		}
	}
}
