#!/usr/bin/env bash
# Runs the client with Debian's Python, which has boto3.
set -euo pipefail
AWS_EC2_METADATA_DISABLED=true exec /usr/bin/python3 client.py
