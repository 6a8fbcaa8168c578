#!/bin/sh
# `redlease run` as a contender, again and again: run_tool.sh <tool> <its command> <port> <key> <ttl>
# bench/peers/README.md says what a driver does; this one only contends.
tool=$1 command=$2
export REDLEASE_URL="redis://127.0.0.1:$3"
read -r _ _ file
while :; do
  # It dies with this shell. While symfony/lock holds the key, it says that this is no lease, and ends at once.
  setpriv --pdeathsig KILL "$tool" run "$4" --ttl "$5ms" --wait 2s --busy-exit 0 -- "$command" inside "$file" 2>/dev/null
done
