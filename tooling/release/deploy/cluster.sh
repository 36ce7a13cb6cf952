#!/usr/bin/env bash
# Runs Kubernetes in a box: `cluster.sh control_plane`, and `cluster.sh machine N` for N from 1 to 6.
# The control plane is 10.88.0.1, machine N is 10.88.0.1N, its pods are in 10.89.N.0/24, and Services in 10.90.0.0/24.
set -euo pipefail
: "${BOX:?run this through pnpm deploy-test}"

start() { "$@" &>"/var/log/$1.log" & }

control_plane() {
  cd "$BOX"
  iptables --policy FORWARD ACCEPT # Docker has set it to DROP
  for n in {1..6}; do ip route add "10.89.$n.0/24" via "10.88.0.1$n"; done
  ip route add 10.90.0.0/24 via 10.88.0.11

  local token
  token=$(openssl rand -hex 16)
  echo "$token,admin,1,system:masters" >tokens.csv
  openssl genrsa -out accounts.key 2048
  cat >"$KUBECONFIG" <<END
current-context: box
contexts: [{ name: box, context: { cluster: box, user: admin } }]
users: [{ name: admin, user: { token: "$token" } }]
clusters: [{ name: box, cluster: { server: "https://10.88.0.1:6443", certificate-authority: "$BOX/apiserver.crt" } }]
END
  start etcd --data-dir=/run/etcd
  start kube-apiserver --etcd-servers=http://127.0.0.1:2379 --advertise-address=10.88.0.1 --cert-dir=. \
    --token-auth-file=tokens.csv --service-cluster-ip-range=10.90.0.0/24 --service-account-issuer=box \
    --service-account-{key,signing-key}-file=accounts.key --disable-admission-plugins=ServiceAccount \
    --feature-gates=PodTopologyLabelsAdmission=true # the default from Kubernetes 1.35 on
  until kubectl get --raw /readyz; do sleep 2; done
  for name in kube-controller-manager kube-scheduler; do
    start $name --kubeconfig="$KUBECONFIG" --leader-elect=false --secure-port=0
  done

  # These are the times to live that kubeadm configures.
  cat >Corefile <<END
. {
  bind 10.88.0.1
  kubernetes cluster.local {
    kubeconfig $KUBECONFIG box
    ttl 30
  }
  cache 30
}
END
  start coredns
  kubectl apply --filename - <<END
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: { name: local, annotations: { storageclass.kubernetes.io/is-default-class: "true" } }
provisioner: kubernetes.io/no-provisioner
volumeBindingMode: WaitForFirstConsumer
END
  wait
}

machine() {
  # Through descriptor 3, the new box plugs itself into the network of this box.
  exec bash "$(dirname "$0")/box.sh" "$BOX/machine-$1" bash "$0" boot "$1" 3</proc/self/ns/net
}

boot() {
  local n=$1
  nsenter --net=/proc/self/fd/3 ip link add "machine-$n" up master lan type veth peer name eth0 netns $$
  ip address add "10.88.0.1$n/24" dev eth0
  ip link set eth0 up
  ip route add default via 10.88.0.1

  cd /var
  mkdir cni
  cat >cni/pods.conflist <<END
{ "cniVersion": "0.4.0", "name": "pods", "plugins": [
  { "type": "bridge", "isDefaultGateway": true, "ipam": { "type": "host-local", "subnet": "10.89.$n.0/24" } }
] }
END
  cat >containerd.toml <<END
version = 2
[plugins."io.containerd.grpc.v1.cri"]
  sandbox_image = "registry.example/pause:1"
  restrict_oom_score_adj = true
  disable_apparmor = true
  cni = { bin_dir = "/usr/lib/cni", conf_dir = "/var/cni" }
END
  start containerd --config containerd.toml
  until ctr version; do sleep 1; done
  ctr --namespace k8s.io images import "$BOX/images.tar"

  # The kubelet insists on changing these global settings, so it gets plain files in their place.
  for name in vm/overcommit_memory kernel/panic kernel/panic_on_oops; do
    echo 0 >"/run/${name#*/}"
    mount --bind "/run/${name#*/}" /proc/sys/$name
  done
  cat >kubelet.yaml <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
authentication: { anonymous: { enabled: true }, webhook: { enabled: false } }
authorization: { mode: AlwaysAllow }
clusterDNS: [10.88.0.1]
clusterDomain: cluster.local
failSwapOn: false
oomScoreAdj: 0
maxOpenFiles: $(ulimit -Hn)
evictionHard: { memory.available: 1Mi }
imageGCHighThresholdPercent: 100
localStorageCapacityIsolation: false
END
  echo "10.88.0.1$n machine-$n" >>/etc/hosts
  start kubelet --kubeconfig="$KUBECONFIG" --config=kubelet.yaml --node-ip="10.88.0.1$n" \
    --node-labels="topology.kubernetes.io/zone=zone-$((n % 3))"
  # The size of the conntrack table is global too, and 0 leaves it alone.
  start kube-proxy --kubeconfig="$KUBECONFIG" --cluster-cidr=10.89.0.0/16 --conntrack-max-per-core=0 --oom-score-adj=0

  # There are volumes for all data pods, so that only the manifests keep the pods apart.
  for volume in "volume-$n-"{a,b,c}; do
    mkdir "$volume"
    kubectl create --filename - <<END
apiVersion: v1
kind: PersistentVolume
metadata: { name: $volume }
spec:
  storageClassName: local
  capacity: { storage: 10Gi }
  accessModes: [ReadWriteOnce]
  local: { path: /var/$volume }
  nodeAffinity:
    required:
      nodeSelectorTerms: [{ matchExpressions: [{ key: kubernetes.io/hostname, operator: In, values: [machine-$n] }] }]
END
  done
  wait
}

"$@"
