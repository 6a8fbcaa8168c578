# The checks of `scripts/package try-kubernetes`. They give the CronJob to a real API server, in a network of its own. There is
# no node, so no pod runs. The argument is the folder in which Kubernetes and etcd are installed.
set -euo pipefail
. scripts/lib/checks.sh
PATH=$1/bin:$PATH
cronjob=$top/packaging/kubernetes/cronjob.yaml
cd "$work"

kubectl() {
  command kubectl --kubeconfig /dev/null --cache-dir cache --server https://127.0.0.1:6443 --certificate-authority cert.pem \
    --token secret "$@"
}

# PodSecurity rejects only pods. A CronJob whose pods it would reject gets a warning, so warnings must count as errors.
apply() { # file, options of kubectl
  kubectl apply --namespace jobs --validate=strict --warnings-as-errors -f "$@"
}

ip link set lo up
make_certificate IP:127.0.0.1
echo 'secret,admin,1,system:masters' >tokens.csv
etcd --data-dir etcd 2>etcd.log &
kube-apiserver --etcd-servers http://127.0.0.1:2379 --bind-address 127.0.0.1 --advertise-address 127.0.0.1 \
  --endpoint-reconciler-type none --service-cluster-ip-range 10.0.0.0/24 --token-auth-file tokens.csv \
  --tls-cert-file cert.pem --tls-private-key-file key.pem \
  --service-account-issuer test --service-account-key-file cert.pem --service-account-signing-key-file key.pem 2>apiserver.log &
check "the API server of $(kube-apiserver --version) starts" eventually kubectl get --raw /readyz

check "it creates a namespace at the level restricted" kubectl create -f - <<END
apiVersion: v1
kind: Namespace
metadata:
  name: jobs
  labels:
    pod-security.kubernetes.io/enforce: restricted
    pod-security.kubernetes.io/warn: restricted
END

# These two copies show that the last check can fail.
sed 's/backoffLimit/backofLimit/' "$cronjob" >misspelled.yaml
check "a copy with a misspelled field fails" fails_with 'unknown field' apply misspelled.yaml --dry-run=server
sed '/runAsNonRoot/d' "$cronjob" >unrestricted.yaml
check "a copy without runAsNonRoot fails" fails_with 'violate PodSecurity "restricted' apply unrestricted.yaml --dry-run=server
check "the CronJob is accepted without a warning" apply "$cronjob"
