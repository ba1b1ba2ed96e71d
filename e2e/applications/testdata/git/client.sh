#!/usr/bin/env bash
# Pushes a commit that exceeds http.postBuffer (1 MiB), so that git streams it, and clones it again.
set -euo pipefail
remote=https://test-user:test-password@$PUBLIC_HOST/project.git
git config --global user.name Test
git config --global user.email test@example.com
git config --global core.compression 0 # random data does not compress

git init --quiet --initial-branch "$PHASE" "$PHASE"
head -c 3M /dev/urandom >"$PHASE/data"
git -C "$PHASE" add data
git -C "$PHASE" commit --quiet --message 'Add data'

# Over HTTP/2, Debian 12's git (with libcurl 7.88) sometimes sends 64 KiB of a push twice, even without a proxy.
git -C "$PHASE" -c http.version=HTTP/1.1 push --verbose "$remote" "$PHASE" 2>&1 | tee push.log
grep -qF 'POST git-receive-pack (chunked)' push.log

for version in 1.1 2; do
  git -c "http.version=HTTP/$version" clone --quiet --single-branch --branch "$PHASE" "$remote" "$PHASE-$version"
  cmp "$PHASE/data" "$PHASE-$version/data"
done
