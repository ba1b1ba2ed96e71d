#!/usr/bin/env bash
# Runs rclone's WebDAV server, which compares Destination with Host. A probe of / gets 401.
set -euo pipefail
mkdir files
exec rclone serve webdav files --addr :80 --user test-user --pass test-password --verbose
