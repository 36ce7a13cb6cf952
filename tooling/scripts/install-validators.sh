#!/usr/bin/env bash
# Installs the outside validators of `pnpm test:nightly`, which skips the checks whose tool is missing.
# They go into a cache folder, and are linked into `node_modules/.bin`. It needs Debian or Ubuntu,
# Python 3, and micromamba unless Docker Compose and kubectl are installed.
set -euo pipefail
bin=$(cd "$(dirname "${BASH_SOURCE[0]}")/../../node_modules/.bin" && pwd)
cache=${XDG_CACHE_HOME:-$HOME/.cache}/mosaik/validators
mkdir -p "$cache" && cd "$cache"

# promtool checks the alert rules. Installing its package would also start a Prometheus server.
if ! command -v promtool >/dev/null; then
  apt-get download promtool || apt-get download prometheus # older releases have one package for both
  for package in prom*.deb; do dpkg-deb -x "$package" prometheus; done
  ln -sf "$cache/prometheus/usr/bin/promtool" "$bin"
fi

# schemathesis checks the HTTP gateway against its OpenAPI document, and kubernetes-validate checks
# the manifests of the backend template.
python3 -m venv python
python/bin/pip install schemathesis==4.32.5 kubernetes-validate==1.37.0
ln -sf "$cache"/python/bin/{schemathesis,kubernetes-validate} "$bin"

# Docker Compose and kustomize check the other files of the backend template.
if ! { command -v kubectl && { command -v docker-compose || docker compose version; }; } >/dev/null 2>&1; then
  micromamba create -y -p "$cache/conda" -c conda-forge docker-compose kubernetes-client
  ln -sf "$cache"/conda/bin/{docker-compose,kubectl} "$bin"
fi
