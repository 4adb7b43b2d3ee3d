#!/usr/bin/env bash
# Runs the static program in an empty root folder and its own network namespace, as a container does, and writes to it through forwarded
# ports. Usage: isolated.sh PROGRAM PYTHON, where PYTHON has confluent-kafka. It needs unshare, ip and socat.
set -euo pipefail
program=$1 python=$2 folder=$(mktemp -d)
mkdir "$folder/empty"
cp "$program" "$folder/empty/kafka-playground"

# shellcheck disable=SC2016
unshare --map-root-user --net --pid --fork --kill-child bash -c '
  ip link set lo up
  for port in 8080 9092 9093 9094; do socat "UNIX-LISTEN:$0/$port,fork" "TCP:127.0.0.1:$port" 2>/dev/null & done
  PLAYGROUND_TOKEN=secret unshare --root "$0/empty" /kafka-playground serve --listen 0.0.0.0 --advertise localhost:29092 \
    --scenario "cluster brokers=3 broker.session.timeout.ms=1000 broker.heartbeat.interval.ms=200" </dev/null' "$folder" &
namespace=$!
disown
trap 'kill -KILL $namespace; kill $(jobs -p) 2>/dev/null; rm -r "$folder"' EXIT
for port in 8080 9092 9093 9094; do socat "TCP-LISTEN:2$port,fork,reuseaddr,bind=127.0.0.1" "UNIX-CONNECT:$folder/$port" 2>/dev/null & done

"$python" - <<'PYTHON'
from urllib.request import Request, urlopen
from confluent_kafka import Producer

def http(path, body=None):
    return urlopen(Request(f"http://localhost:28080{path}", body, {"Authorization": "Bearer secret"})).read().decode()

producer = Producer({"bootstrap.servers": "localhost:29092", "enable.idempotence": True, "broker.address.family": "v4", "log_level": 0})
for command in [b"kill leader:orders-0", b"describe topic orders"]:
    producer.produce("orders", "order")
    assert producer.flush(30) == 0
    http("/command", command)
assert len(http("/records/orders").splitlines()) == 2 and "<html" in http("/")
print("The program works in an empty root folder, behind forwarded ports.")
PYTHON
