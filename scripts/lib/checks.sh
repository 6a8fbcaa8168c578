# What the `try-` commands of scripts/package have in common: the temporary folder $work, and ways to check and report a step.
# Sourced, with the current directory at the top of the project.
PATH=$PATH:/usr/sbin:/sbin
top=$PWD
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# Runs a command silently. If it fails, this shows its output and that of the servers ($work/*.log), and ends the script.
# `set -e` has no effect inside the command, so a function must return its failures itself.
check() { # what must hold, command
  if "${@:2}" >"$work/check.log" 2>&1; then
    echo "passed  $1"
  else
    tail -n 40 "$work"/*.log
    echo "FAILED  $1"
    exit 1
  fi
}

prints() { # regular expression, command
  "${@:2}" 2>&1 | tee "$work/output" && grep -q "$1" "$work/output"
}

fails_with() { # regular expression, command
  ! "${@:2}" 2>&1 | tee "$work/output" && grep -q "$1" "$work/output"
}

eventually() { # command
  for _ in {1..300}; do
    if "$@"; then return; fi
    sleep 0.1
  done
  return 1
}

# Writes a self-signed cert.pem and its key.pem into $work.
make_certificate() { # names, such as DNS:host,IP:127.0.0.1
  openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout "$work/key.pem" -out "$work/cert.pem" \
    -subj /CN=server -addext "subjectAltName=$1" 2>"$work/openssl.log"
}

# Starts a server on port 6379, and on 6380 with TLS and that certificate. The ports must be free, so the server needs a network
# namespace: the script's own, or one that the given command enters.
start_redis() { # [command that runs its arguments]
  "$@" ip link set lo up
  "$@" redis-server --port 6379 --tls-port 6380 --tls-cert-file "$work/cert.pem" --tls-key-file "$work/key.pem" \
    --tls-auth-clients no --save '' >"$work/redis.log" &
  check "redis-server starts" eventually grep -q 'Ready to accept' "$work/redis.log"
}
