#!/usr/bin/env bash
# Runs the client with the gateway's CA, because Node.js may have its own trust store.
set -euo pipefail
NODE_EXTRA_CA_CERTS=$SSL_CERT_FILE exec node client.mjs
