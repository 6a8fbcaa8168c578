# The checks of `scripts/package try`, for the packages in the folder that the argument names. They run in a system that is in
# memory, and in namespaces that end with this script. So nothing is left, however it ends.
set -euo pipefail
. scripts/lib/packages.sh

root=$PWD/build/bare
mount -t tmpfs redlease "$root"
mkdir "$root"/{system,notes}
notes=$root/notes
root=$root/system

# Prints how the step before went, and begins one.
step() { # what is done
  finish passed
  doing=$1
  began=$SECONDS
}
finish() { # passed or FAILED
  if [ -n "$doing" ]; then printf '%-6s %5d s  %s\n' "$1" $((SECONDS - began)) "$doing"; fi
  doing=""
}
doing=""
trap 'finish FAILED' EXIT

quietly() { # command: what it prints is shown only if it fails
  if ! "$@" >"$notes/log" 2>&1; then
    cat "$notes/log" >&2
    return 1
  fi
}

within() {
  quietly env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin HOME=/root LC_ALL=C.UTF-8 DEBIAN_FRONTEND=noninteractive chroot "$root" "$@"
}

# The packages that are installed, and all files but the records of apt and dpkg.
state() {
  chroot "$root" dpkg-query -W -f '${db:Status-Abbrev} ${Package}\n'
  cd "$root"
  find . -xdev \( -path ./var/cache -o -path ./var/log -o -path ./var/lib/apt -o -path './var/lib/dpkg/*-old' \) -prune -o -print | sort
}

# Installs our packages, runs a function in the new system, and removes them with all that came with them.
try() { # function
  (state) >"$notes/before"
  within apt-get install -y --no-install-recommends $files
  within bash -euxo pipefail -c "$(declare -f "$1"); $1"
  within apt-get purge -y --auto-remove $names
  (state) >"$notes/after"
  if ! diff "$notes/before" "$notes/after"; then
    echo "scripts/package try: apt purge has left (>) or removed (<) this" >&2
    return 1
  fi
}

release=$(. /etc/os-release && echo "$VERSION_CODENAME")
step "make a bare system of $release"
quietly make_bare_system "$root"
mount -t proc proc "$root/proc"
printf '#!/bin/sh\nexit 101\n' >"$root/usr/sbin/policy-rc.d" # no package starts a service
chmod 755 "$root/usr/sbin/policy-rc.d"
mkdir "$root/packages"
cp "$1"/*.deb "$root/packages"
files=$(cd "$root" && find packages -name '*.deb' -printf '/%p ')
names=$(for file in "$1"/*.deb; do dpkg-deb --field "$file" Package; done)

step "install the packages, run the tool, purge them: nothing is left"
alone() { redlease --version; }
try alone

with_others() {
  mkdir /tmp/redis
  redis-server --port 0 --unixsocket /tmp/redis/socket --dir /tmp/redis --appendonly yes --appendfsync always \
    --maxmemory 100mb --maxmemory-policy noeviction &
  export REDLEASE_URL=unix:///tmp/redis/socket
  for _ in {1..100}; do [ ! -S /tmp/redis/socket ] || break; sleep 0.1; done
  redlease doctor || [ $? = 1 ] # a warning: the server has just started
  g++ -std=c++23 /usr/share/doc/libredlease-dev/examples/report/report.cpp $(pkg-config --cflags --libs redlease) -o /tmp/report
  [ "$(/tmp/report "$REDLEASE_URL" | grep -c 'with fence')" = 3 ]
  kill %1
  wait %1
  rm -r /tmp/redis /tmp/report
}
step "install g++ and redis-server"
within apt-get install -y --no-install-recommends g++ pkg-config redis-server

step "the same with redlease doctor, and with a program that is built there"
try with_others
finish passed
echo "These packages work on $release:" $names
