# shellcheck shell=bash disable=SC2154
# Read by nodes.sh: the intended differences from the expected output of the releases, each with its reason.

# differs VERSIONS FILE COMMAND... passes a file of expected/ through a command, if the release is one of VERSIONS.
# The command must change the file.
differs() {
  [[ " $1 " == *" $release "* ]] || return 0
  local file=$expected/$2
  if ! "${@:3}" < "$file" > "$file.new" || cmp -s "$file" "$file.new"; then
    fail "differences.sh: $2 is not changed by ${*:3}"
  fi
  mv "$file.new" "$file"
}

# These releases located clients by country. Their table had Kolkata in the United States, Porto Alegre in the
# Netherlands, and no country for a network in Venezuela.
answer() { sed -E "\,\"client\":\"$1\".*\"name\":\"contoso, s/\"data\":\[[^]]*\]/\"data\":[\"$2\"]/"; }
differs "0.1.0 0.2.0" timed-answers.txt answer 31.13.64.0/24 127.77.0.3
differs 0.1.0 timed-answers.txt answer 2.16.0.0/24 127.77.0.23
differs 0.2.0 timed-answers.txt answer 200.1.1.0/24 127.77.0.1

# Stored plans are migrated when they are read.
for document in "$expected"/plans/*/service.json; do
  differs "0.1.0 0.2.0 0.3.0 0.4.0 0.5.0 0.6.0" "${document#"$expected"/}" jq -S -f "$here/migrated.jq"
done

# One member of the sticky pool is an admin API on loopback, which now asks for credentials.
differs "0.1.0 0.2.0 0.3.0 0.4.0 0.5.0 0.6.0" sessions.txt sed 's/^404 /401 /'

# upgrade.sh edits the file of the node alone, which becomes its next plan.
differs "0.4.0 0.5.0 0.6.0" includes.txt sed 's/"1.2.1bd28fe17fae"/"1.3.7de9e5054c3a"/'

# The profile stock left West US 2 because that was taken out of service. Such a location is now deposed too.
differs 0.6.0 election-records.txt sed 's,"profileLocation/ledger/westus2",&\,"profileLocation/stock/westus2",'
