# The checks of `scripts/package try-static`, for the binary that the argument names. They run in namespaces of their own, so
# the ports are free, no packet leaves the machine, and the servers end with this script.
set -euo pipefail
. scripts/lib/checks.sh

root=$work/root
mkdir "$root"
cp "$1" "$root/redlease"
cd "$work"

url=""
tool() { env -i REDLEASE_URL="$url" "$(command -v chroot)" "$root" /redlease "$@"; }

is_held() { tool show job --json | grep '"held": true'; }

# The tool is the first process of a container, which gets only the signals that it asks for. Its command never ends, since it
# waits for the tool's own lease.
stops_as_first_process() {
  local status=0
  env -i REDLEASE_URL="$url" "$(command -v unshare)" --pid --fork --root="$root" /redlease run job --ttl 10m -- /redlease wait job &
  eventually is_held && eventually pgrep --full '^/redlease wait job' || return
  kill -TERM "$(pgrep --parent $!)"
  eventually tool acquire job || return
  wait $! || status=$?
  [ "$status" = 143 ]
}

make_certificate DNS:in-hosts.test,DNS:in-dns.test
start_redis
dnsmasq --no-daemon --conf-file=/dev/null --no-resolv --no-hosts --local=/test/ --host-record=in-dns.test,127.0.0.1 \
  --bind-interfaces --listen-address=127.0.0.53 2>dnsmasq.log &
check "dnsmasq starts" eventually grep -q started dnsmasq.log

url=redis://127.0.0.1
check "the binary runs a command, as the only file in its root directory" tool run job -- /redlease show job

mkdir "$root/etc"
echo '127.0.0.1 in-hosts.test' >"$root/etc/hosts"
url=rediss://in-hosts.test:6380
check "it refuses a certificate that it does not trust" fails_with certificate tool show job
cp cert.pem "$root/ca.pem"
check "it uses TLS, with a name from /etc/hosts" tool run job --tls-ca /ca.pem -- /redlease show job
install -D cert.pem "$root/usr/lib/ssl/cert.pem"
check "it trusts /usr/lib/ssl/cert.pem by default" tool show job

url=rediss://in-dns.test:6380
check "it reports a name that it cannot resolve" fails_with resolve tool show job
echo 'nameserver 127.0.0.53' >"$root/etc/resolv.conf"
check "it uses TLS, with a name from DNS" tool run job -- /redlease show job
echo 'hosts: myhostname' >"$root/etc/nsswitch.conf"
check "it ignores the modules in /etc/nsswitch.conf" tool show job

check "as PID 1, it passes SIGTERM on and releases the lease" stops_as_first_process
