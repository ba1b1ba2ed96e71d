#!/usr/bin/env bash
# Runs a Node.js server that the OpenTelemetry SDK instruments. A probe of / gets 200.
set -euo pipefail
exec node server.mjs
