# The checks of `scripts/package try-container`. They build the Containerfile with Podman, and run the CronJob's command in the
# image, with the CronJob's restrictions. No image is pulled: a bare Debian forky is the base of all.
# The argument is the number of jobs.
set -euo pipefail
. scripts/lib/checks.sh
. scripts/lib/packages.sh
jobs=$1
cd "$work"

# This Podman has storage of its own, and needs neither systemd nor a particular file system.
podman() {
  command podman --root "$work/storage" --runroot "$work/run" --tmpdir "$work/tmp" --storage-driver vfs --runtime crun \
    --cgroup-manager cgroupfs --events-backend none "$@"
}

# crun refuses a machine that has both versions of cgroups, although the job uses neither. This hides one from this script only,
# which runs in a mount namespace.
if mountpoint -q /sys/fs/cgroup/unified; then umount /sys/fs/cgroup/unified; fi

# Prints a field of the CronJob's container.
from_cronjob() { # path in jq's syntax
  yq -e -r ".spec.jobTemplate.spec.template.spec.containers[0]$1" "$top/packaging/kubernetes/cronjob.yaml"
}
image=$(from_cronjob .image)
user=$(from_cronjob .securityContext.runAsUser):$(from_cronjob .securityContext.runAsGroup)
ca_file=$(from_cronjob '.env[] | select(.name == "REDLEASE_TLS_CA") | .value')
mapfile -t job_command < <(from_cronjob '.command[]')

import_image() { # folder, name
  tar -C "$1" -c . | podman import --change 'ENV PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin' - "$2"
}

# Podman applies its default seccomp profile by itself, which is what RuntimeDefault asks for.
run_job() { # options of podman run
  podman run --rm --pull never --network "ns:$network" --user "$user" --read-only --read-only-tmpfs=false --cap-drop ALL \
    --security-opt no-new-privileges --env REDLEASE_URL=rediss://localhost:6380 --env "REDLEASE_TLS_CA=$ca_file" \
    --cgroups disabled "$@" "$image" "${job_command[@]}"
}

skips_job() { # options of podman run
  local output
  output=$(run_job "$@") || return
  [[ $output != *"sent by"* ]]
}

check "debootstrap makes a bare system" make_bare_system system forky
# Behind a proxy, conda-forge is reached only with the authorities that were added to this machine.
mkdir -p system/usr/local/share/ca-certificates micromamba/bin
cp -rL /usr/local/share/ca-certificates system/usr/local/share
cp "$(command -v micromamba)" micromamba/bin
check "this machine's micromamba becomes an image" import_image micromamba localhost/micromamba
check "the bare system becomes the image to build in" import_image system localhost/bare
cat >system/usr/local/bin/send-invoices <<'END'
#!/bin/sh
touch /tmp/file 2>&1 | grep -q 'Read-only file system' || exit 1
echo "sent by $(id -u):$(id -g) with fence $REDLEASE_FENCE"
END
chmod 755 system/usr/local/bin/send-invoices
check "with send-invoices, it becomes the job's image" import_image system localhost/invoices:1

check "the Containerfile builds" podman build -f "$top/packaging/container/Containerfile" -t "$image" \
  --build-arg JOB_IMAGE=localhost/invoices:1 --build-arg BUILD_IMAGE=localhost/bare --build-arg "REDLEASE_JOBS=$jobs" \
  --build-arg MICROMAMBA_IMAGE=localhost/micromamba --pull-never --isolation chroot --network host --layers=false "$top"

# The build needed this machine's network for apt and micromamba. The server and the job get a network of their own, which `sleep` keeps alive.
unshare --net sleep infinity &
network=/proc/$!/ns/net
eventually [ ! "$network" -ef /proc/self/ns/net ]
make_certificate DNS:localhost
chmod 644 cert.pem
start_redis nsenter "--net=$network"

check "the image's own authorities do not vouch for this server" fails_with 'self.signed certificate' run_job
trust=(--volume "$work/cert.pem:$ca_file:ro")
check "with the server's certificate mounted, the job runs as $user on a read-only file system" \
  prints "sent by $user with fence [1-9]" run_job "${trust[@]}"
check "a second container succeeds without running the job again" skips_job "${trust[@]}"
