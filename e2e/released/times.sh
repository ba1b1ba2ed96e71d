# shellcheck shell=bash disable=SC2154
# Read by nodes.sh. Stored state expires, so these functions move its times forward in a copy, and leave the rest as it
# is. The checks then give the same result on any date.
stopped=$(cat "$expected/stopped")
elapsed=$(($(date +%s%N) - stopped)) # nanoseconds
[ -z "${AS_IS:-}" ] || elapsed=0

# The history is kept for 366 days at most. It moves by whole days, which keeps the boundaries of its intervals.
day=86400
history_shift=$((elapsed / 1000000000 - (elapsed / 1000000000 % day + day) % day)) # seconds, rounded down
recorded_date=$(date -u -d "@${stopped:0:10}" +%F)
history_date=$(date -u -d "@$((${stopped:0:10} + history_shift))" +%F)

# move_times DIRECTORY makes a data directory look as if its node had been stopped a moment ago.
move_times() {
  local f
  # Traffic peaks last for a day, and have their times in the data.
  [ ! -e "$1/peaks.current" ] || set_times_to_now "$1/peaks.current"
  for f in "$1"/sign-ins.*; do [ ! -e "$f" ] || move_sign_ins "$f"; done
  for f in "$1"/*.current "$1"/*.previous; do move_save_time "$f"; done
  for f in "$1"/history/*/*.*; do [ ! -e "$f" ] || move_segment "$f"; done
}

# set_times_to_now FILE replaces the time of each "at" field, without changing the length of the file.
set_times_to_now() { LC_ALL=C sed -i -E "s/\"at\":\"[-0-9T:]{19}/\"at\":\"$(date -u +%FT%T)/g" "$1"; }

# move_save_time FILE rewrites the time and the checksum in the header of a state file (store/header.go).
move_save_time() {
  local name=${1##*/} header time sum
  header=$(od -An -v -tx1 -N28 "$1") header=${header//[$' \n']/}
  printf -v time %016x $((0x${header:24:16} + elapsed))
  header=${header:0:24}$time${header:40}
  tail -c +61 "$1" > "$nodes/payload"
  sum=$({ print_hex "$header"; printf %s "${name%.*}"; cat "$nodes/payload"; } | sha256sum)
  { print_hex "$header${sum%% *}"; cat "$nodes/payload"; } > "$1"
}

print_hex() {
  local i escaped=
  for ((i = 0; i < ${#1}; i += 2)); do escaped+=\\x${1:i:2}; done
  printf %b "$escaped"
}

# move_sign_ins FILE moves the start of each session to yesterday, because a session lasts for a week at most.
# Records are signed (cluster/record.go), so this signs them again. All must have been written by westus2-1.
move_sign_ins() {
  local data at length record
  local start=01067369676e696e # the format and the kind, "signin"
  # The seed of the identity becomes an Ed25519 key in PKCS #8.
  print_hex 302e020100300506032b657004220420 > "$nodes/author.der"
  tail -c 32 "$nodes/data-westus2-1/identity.current" >> "$nodes/author.der"
  data=$(LC_ALL=C sed -E "s/(\"created\":\")[-0-9]{10}/\1$(date -u -d yesterday +%F)/g" "$1" | to_hex)
  # After the header and the format, each message has a length of two bytes, an age and a record (cluster/export.go).
  for ((at = 2 * 61; at < ${#data}; at += 4 + length)); do
    length=$((2 * (0x${data:at:2} - 128 + 128 * 0x${data:at+2:2})))
    record=${data:at+4:length-128} record=$start${record#*"$start"}
    { printf 'meridian record\0\10meridian'; print_hex "$record"; } > "$nodes/payload"
    data=${data:0:at+4+length-128}$(
      openssl pkeyutl -sign -rawin -keyform DER -inkey "$nodes/author.der" -in "$nodes/payload" | to_hex
    )${data:at+4+length}
  done
  print_hex "$data" > "$1"
}

to_hex() { od -An -v -tx1 | tr -d ' \n'; }

# move_segment FILE moves the times in the name and the records of a history file (segmentlog/doc.go).
move_segment() {
  local author start end length micros=$((history_shift * 1000000))
  IFS=. read -r author start end length _ <<< "${1##*/}"
  gzip -dcf "$1" | awk -v by="$history_shift" '{printf "%.0f%s\n", substr($0, 1, 10) + by, substr($0, 11)}' |
    sed -E "s/(\"(at|began)\":\")${recorded_date}T/\1${history_date}T/g" > "$nodes/payload"
  rm "$1"
  if [ "$end" = log ]; then
    cp "$nodes/payload" "${1%/*}/$author.$((start + micros)).log"
  else
    gzip < "$nodes/payload" > "${1%/*}/$author.$((start + micros)).$((end + micros)).$length.gz"
  fi
}

# move_backup ARCHIVE prints a backup as if it had been taken a moment ago (backup/doc.go).
move_backup() (
  mkdir "$nodes/backup" && cd "$nodes/backup" && tar -xzf "$1" || exit
  mapfile -t entries < <(cut -d ' ' -f 3 SHA256SUMS)
  set_times_to_now manifest.json
  sha256sum "${entries[@]}" > SHA256SUMS
  tar -cz "${entries[@]}" SHA256SUMS
)
