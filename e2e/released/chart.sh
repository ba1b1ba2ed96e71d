#!/bin/bash
# chart.sh: fails if the current Helm chart rejects values that the chart of the latest release accepted.
# Needs bash, helm, jq and coreutils.
set -euo pipefail
export LC_ALL=C
here=$(cd "$(dirname "$0")" && pwd)
chart=$here/../../packaging/helm/meridian
lost=0
fail() { echo "LOST: $*"; lost=1; }

narrowed=$(jq -rn --argjson defaults true --slurpfile old "$here/chart/values.schema.json" --slurpfile new "$chart/values.schema.json" -f "$here/schema.jq")
[ -z "$narrowed" ] || while read -r line; do fail "value $line"; done <<< "$narrowed"

# The files that init wrote must render alone, and on top of a copy of the released defaults.
for values in "$here"/chart/*/values-*.yaml; do
  document=() # only the first region is installed with the service document
  [[ $values != *-westus2.yaml ]] || document=(--set-file "plan.document=${values%/*}/service.yaml")
  for defaults in "$chart/values.yaml" "$here/chart/values.yaml"; do
    out=$(helm template meridian "$chart" -n meridian -f "$defaults" -f "$values" "${document[@]}") || { fail "$values does not render with $defaults"; continue; }
    # A resource with a new name would lose its volumes or its load balancer's address.
    resources=$(awk '/^kind:/ {kind = $2} kind && /^  name:/ {print kind, $2; kind = ""}' <<< "$out" | tr -d '"')
    while read -r resource; do
      grep -qxF "$resource" <<< "$resources" || fail "$values no longer renders $resource"
    done < "${values%.yaml}.txt"
  done
done
[ $lost = 0 ] && echo "ok: the chart accepts the released values"
