#!/usr/bin/env bash
# Runs git-http-backend behind nginx, with a password. A probe of / gets 404.
set -euo pipefail
git init --quiet --bare repositories/project.git
echo 'test-user:{PLAIN}test-password' >passwords
fcgiwrap -s unix:fcgiwrap.sock &
until [ -S fcgiwrap.sock ]; do sleep 0.1; done
ln -s "$(git --exec-path)/git-http-backend" .
exec nginx -p "$PWD" -c nginx.conf -e stderr
