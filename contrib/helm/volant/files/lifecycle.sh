#!/bin/sh
# lifecycle.sh prepare|started|stop: the init container, startup probe and preStop hook of a server.
set -eu
# A drain lasts across restarts. This file tells the pod's own drain from an administrator's.
marker=$VOLANT_STATE_DIR/drained-by-kubernetes

# prepare writes server.yml with the address of this pod.
prepare() {
  settings=/etc/volant/chart/server.yml
  # After kubectl scale, a second database would answer half of the requests.
  if ! grep -q '^database:' $settings && [ "${POD_NAME##*-}" != 0 ]; then
    echo "volant: only one server can use SQLite; more than one replica requires database.url" >&2
    exit 1
  fi

  case $POD_IP in
  *:*) host="[$POD_IP]" ;;
  *) host=$POD_IP ;;
  esac
  umask 077
  mkdir -p "$VOLANT_STATE_DIR"
  sed "s/^  peer_address: POD_IP:\(.*\)/  peer_address: '$host:\1'/" $settings >"$VOLANT_STATE_DIR/server.yml"
}

# started succeeds once the server is healthy and the drain of the last stop has ended.
started() {
  volant serve health
  if [ -e "$marker" ]; then
    volant serve undrain
    rm "$marker"
  fi
}

# stop waits for the server's runs, and keeps it from starting others.
stop() {
  servers=$(volant serve servers)
  id=$(cat "$VOLANT_STATE_DIR/cluster.id" 2>/dev/null || true) # on SQLite, the ID is "local"
  state=$(echo "$servers" | awk -v id="$id" '$2 == id || $2 == "local" { print $3 }')
  case $state in
  up)
    touch "$marker"
    volant serve drain
    ;;
  draining) volant serve drain ;;
  esac
}

case ${1-} in
prepare | started | stop) "$1" ;;
*)
  echo "usage: lifecycle.sh prepare|started|stop" >&2
  exit 2
  ;;
esac
