#!/usr/bin/env bash
# Runs a static site, whose redirects nginx builds from the Host header. A probe of / gets a redirect.
set -euo pipefail
mkdir -p site/manual
seq --format '<p>Paragraph %g</p>' 5000 >site/manual/index.html
exec nginx -p "$PWD" -c nginx.conf -e stderr
