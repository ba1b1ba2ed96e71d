#!/usr/bin/env bash
# Uploads a file, renames it and its folder, and downloads it.
set -euo pipefail
echo "machine $PUBLIC_HOST login test-user password test-password" >.netrc
seq 1000 >original
cadaver "https://$PUBLIC_HOST/" <<EOF
mkcol $PHASE-drafts
put original $PHASE-drafts/draft.txt
move $PHASE-drafts/draft.txt "$PHASE-drafts/final report.txt"
move $PHASE-drafts $PHASE
get "$PHASE/final report.txt" $PHASE.download
EOF
# cadaver exits 0 even if a command fails.
cmp original "$PHASE.download"
[ "$(ls "files/$PHASE")" = 'final report.txt' ]
[ ! -e "files/$PHASE-drafts" ]
