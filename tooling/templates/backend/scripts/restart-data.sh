#!/bin/sh
# Restarts the data nodes one at a time, and each only once the others can do without it.
# It ends at the first step that fails, and may then be run again. Do not run it twice at once.
set -eu

case "${1:-}" in
  compose)
    nodes=$(docker compose config --services | grep '^data-')
    mosaik() { docker compose exec -T verdict mosaik "$@"; }
    restart() { docker compose up --detach --no-deps --force-recreate "$1"; }
    is_ready() { docker compose ps --format '{{.Health}}' "$1" | grep -qx healthy; }
    ;;
  kubernetes)
    nodes=$(kubectl get pods --selector app=data --output 'jsonpath={.items[*].metadata.name}')
    mosaik() { kubectl exec deployment/verdict -- mosaik "$@"; }
    restart() { kubectl delete pod "$1" --timeout 5m; }
    is_ready() { kubectl wait "pod/$1" --for condition=Ready --timeout 0; }
    ;;
  systemd)
    shift
    nodes=$*
    restart() { ssh "$1" sudo systemctl restart mosaik; }
    is_ready() { ssh "$1" curl --fail --max-time 5 127.0.0.1:8080/readyz; }
    ;;
  *)
    echo "usage: sh $0 compose | kubernetes | systemd HOST..." >&2
    exit 2
    ;;
esac

# A sick node goes first, because no other node may stop before it is back.
order=
for node in ${nodes:?there are no data nodes}; do
  if is_ready "$node" >/dev/null 2>&1; then order="$order $node"; else order="$node $order"; fi
done

for node in $order; do
  mosaik data can-stop "$node" --timeout 5m
  echo "restarting $node"
  restart "$node"
  deadline=$(($(date +%s) + 600))
  until is_ready "$node" >/dev/null 2>&1; do
    if [ "$(date +%s)" -gt $deadline ]; then
      echo "$node is not ready after ten minutes, so no other data node is restarted" >&2
      exit 1
    fi
    sleep 2
  done
done
