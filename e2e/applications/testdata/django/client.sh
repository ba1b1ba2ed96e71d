#!/usr/bin/env bash
# Logs in to the admin site with the cookies and headers that a browser sends.
set -euo pipefail
site=https://$PUBLIC_HOST
login="$site/admin/login/?next=/admin/"

browse() {
  curl -sS --location "--$version" --cookie "$PHASE-$version.cookies" --cookie-jar "$PHASE-$version.cookies" \
    --output page.html --write-out '%{http_code} %{url_effective}' "$@"
}

log_in_from() {
  browse --header "Origin: $1" --referer "$1/admin/login/" \
    --data "csrfmiddlewaretoken=$token&username=admin&password=test-password" "$login"
}

for version in http1.1 http2; do
  [ "$(browse "$site/admin")" = "200 $login" ]
  token=$(grep -oP 'name="csrfmiddlewaretoken" value="\K\w+' page.html)
  # Django compares the origin with the Host header, so this shows that its CSRF check is on.
  [ "$(log_in_from https://other.example.net)" = "403 $login" ]
  [ "$(log_in_from "$site")" = "200 $site/admin/" ]
  grep -q 'Site administration' page.html
done
