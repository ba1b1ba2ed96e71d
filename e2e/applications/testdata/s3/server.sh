#!/usr/bin/env bash
# Runs MinIO, which verifies signatures and requires Content-Length. A probe of / gets 403.
set -euo pipefail
export MINIO_ROOT_USER=test-user MINIO_ROOT_PASSWORD=test-password MINIO_BROWSER=off MINIO_UPDATE=off
exec minio server --address :80 data
