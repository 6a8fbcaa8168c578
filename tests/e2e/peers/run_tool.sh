#!/bin/sh
# A contender that calls `redlease run` in a loop. Usage: run_tool.sh <tool> <its command> <port> <key> <ttl>
# Of the driver protocol in bench/peers/README.md, it implements only `contend`.
tool=$1 command=$2
export REDLEASE_URL="redis://127.0.0.1:$3"
read -r _ _ file
while :; do
  # setpriv makes the tool die with this shell. Its errors are discarded, because while symfony/lock holds the key, the tool
  # reports that the key is not a lease and exits at once.
  setpriv --pdeathsig KILL "$tool" run "$4" --ttl "$5ms" --wait 2s --busy-exit 0 -- "$command" inside "$file" 2>/dev/null
done
