#!/usr/bin/env bash
# Fetches a page with and without compression, revalidates it, and follows the redirects to it.
set -euo pipefail
page=https://$PUBLIC_HOST/manual/

fetch() { curl -sS "--$version" --output page.html "$@"; }

for version in http1.1 http2; do
  [ "$(fetch --write-out '%{http_code}' "$page")" = 200 ]
  cmp page.html site/manual/index.html

  [ "$(fetch --compressed --etag-save etag --write-out '%header{content-encoding}' "$page")" = gzip ]
  cmp page.html site/manual/index.html
  [ "$(fetch --compressed --etag-compare etag --write-out '%{http_code}' "$page")" = 304 ]

  # nginx redirects to http:// URLs, which the gateway redirects to HTTPS.
  [ "$(fetch --location --write-out '%{http_code} %{url_effective}' "https://$PUBLIC_HOST/")" = "200 $page" ]
done
