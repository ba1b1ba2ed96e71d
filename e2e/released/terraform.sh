#!/bin/bash
# terraform.sh VERSION BINARY PROVIDER: runs the Terraform provider PROVIDER with the configuration and the state that
# a release's provider left, against the stored nodes. Fails if the provider's schema has lost something, if a plan
# shows a difference, or if a change cannot be applied. Needs tofu, and what open.sh needs.
set -u
here=$(cd "$(dirname "$0")" && pwd)
[ $# -eq 3 ] || { sed -n '2,4s/^# //p' "$0"; exit 2; }
release=$1 meridian=$(realpath "$2") provider=$(realpath "$3") all="westus2-1 westeurope-1 japaneast-1"
# shellcheck source=e2e/released/nodes.sh
. "$here/nodes.sh"

cp -r "$unpacked/terraform" workspace
mkdir plugins
ln -s "$provider" plugins/terraform-provider-meridian
cat > tofurc << END
provider_installation {
  dev_overrides { "meridian.internal/meridian/meridian" = "$nodes/plugins" }
}
END
export LC_ALL=C HOME=$nodes TF_CLI_CONFIG_FILE=$nodes/tofurc TF_INPUT=0
run_tofu() { tofu -chdir=workspace "$@" -no-color -compact-warnings > out 2>&1 || { fail "tofu $*:"; tail -60 out; return 1; }; }

# An argument may be added, but it must be optional unless its block is new too.
compare_schema() {
  local line released=$here/interfaces/terraform.txt
  tofu -chdir=workspace providers schema -json | jq -r -f "$here/terraform.jq" | sort > terraform.txt
  while read -r line; do
    fail "provider schema: $line"
  done < <(comm -23 "$released" terraform.txt | grep -v ' required$')
  while read -r line; do
    grep -qxF "${line%.*} block" "$released" && fail "provider schema: $line is now required"
  done < <(comm -13 "$released" terraform.txt | sed -n 's/ required$//p')
}

# Changes every resource, so that the provider writes each one again.
apply_changes() {
  local count got
  mv workspace/change.hcl workspace/change_override.tf
  # Concurrent edits wait for each other on the primary, and could time out on a busy machine.
  run_tofu apply -auto-approve -parallelism=1 || return
  count=$(jq '[.resources[] | select(.mode == "managed").instances[]] | length' "$unpacked/terraform/terraform.tfstate")
  grep -q " 0 added, $count changed, 0 destroyed" out || fail "not every resource was updated in place: $(tail -40 out)"
  run_tofu plan -detailed-exitcode
  terraform_records "$nodes"
  diff -u "$expected/terraform-records.txt" terraform-records.txt || fail "the record sets have changed their meaning"
  got=$(terraform_changes)
  [ "$got" = "$(cat "$unpacked/terraform/changed.txt")" ] || fail "the changes did not take effect: $got"
}

# The migration adds a key to the profile smtp of 0.5.0. The provider then reads the whole profile from the plan, which
# spells PT20S as 20s. One apply restores the spelling of the configuration.
apply_migrated() {
  local changed
  [ "$release" = 0.5.0 ] || return 0
  run_tofu apply -auto-approve || return
  changed=$(awk '/^ +[-+~] / && $2 != "update" {print $2}' out | paste -sd ' ')
  [ "$changed" = "resource etag failover_delay" ] || fail "after the migration, tofu changed: $changed"
}

compare_schema
start && apply_migrated && run_tofu plan -detailed-exitcode && apply_changes
conclude "the Terraform state of $release shows no difference, and can be changed"
