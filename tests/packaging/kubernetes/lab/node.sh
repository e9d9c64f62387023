# shellcheck shell=bash
# The first process in the node's namespaces, which `lab node-start` made. Ending it is a power cut.
. "$(dirname "$0")/common.sh"
disk=$LAB/node
read -r pid _ </proc/self/stat # the control plane's number for this process, as /proc is still the control plane's
mount -t proc proc /proc
mount --make-rshared /
hostname node

# What a machine loses without power, and what it keeps.
mount -t tmpfs tmpfs /run
for folder in /var/lib /var/log; do
  mkdir -p "$disk$folder"
  mount --bind "$disk$folder" "$folder"
done

# The kubelet insists on some settings of the kernel that belong to the whole machine. It finds here what it wants. The
# last one names this start of the node.
settings=$disk/settings
while read -r path value; do
  mkdir -p "$settings/${path%/*}"
  echo "$value" >"$settings/$path"
  mount --bind "$settings/$path" "/proc/sys/$path"
done <<END
vm/overcommit_memory 1
vm/panic_on_oom 0
kernel/panic 10
kernel/panic_on_oops 1
kernel/keys/root_maxkeys 1000000
kernel/keys/root_maxbytes 25000000
kernel/random/boot_id $(cat /proc/sys/kernel/random/uuid)
END
cp "$settings/kernel/random/boot_id" "$run/boot"

for tree in "${cgroup_trees[@]}"; do
  if [ -e "$tree/cgroup.subtree_control" ]; then
    for controller in $(cat "$tree/cgroup.controllers"); do echo "+$controller" >"$tree/cgroup.subtree_control"; done
  fi
  mkdir -p "$tree$cgroup"
  # A new group of version 1 may use no processor and no memory until it is told which.
  for file in cpuset.cpus cpuset.mems; do
    [ ! -e "$tree$file" ] || cat "$tree$file" >"$tree$cgroup/$file"
  done
done

echo "$pid" >"$run/node.pid"
wait_for 10 "the network cable" ip link show eth0
ip link set lo up
ip address add "$node/24" dev eth0
ip link set eth0 up
ip route add default via "$control"
sysctl --quiet --write net.ipv4.ip_forward=1

mkdir -p "$disk/cni"
cat >"$disk/cni/pods.conflist" <<END
{"cniVersion": "1.0.0", "name": "pods", "plugins": [{"type": "ptp", "ipam": {
  "type": "host-local", "dataDir": "/run/cni", "ranges": [[{"subnet": "$pods"}]], "routes": [{"dst": "0.0.0.0/0"}]}}]}
END
# restrict_oom_score_adj is for root in a container, which may not make a process less likely to be killed.
cat >"$disk/containerd.toml" <<END
version = 2
[plugins."io.containerd.internal.v1.opt"]
  path = "$disk/opt"
[plugins."io.containerd.grpc.v1.cri"]
  restrict_oom_score_adj = true
  sandbox_image = "localhost/muniment-lab:1"
  cni = {bin_dir = "/usr/lib/cni", conf_dir = "$disk/cni"}
END
cat >"$disk/kubelet.yaml" <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
authentication: {anonymous: {enabled: false}, x509: {clientCAFile: $keys/ca.crt}}
cgroupDriver: cgroupfs
cgroupRoot: /$cgroup
clusterDNS: [$dns]
clusterDomain: cluster.local
containerRuntimeEndpoint: unix:///run/containerd/containerd.sock
evictionHard: {memory.available: 100Mi, nodefs.available: 1Gi, imagefs.available: 1Gi}
failCgroupV1: false
failSwapOn: false
imageGCHighThresholdPercent: 100
resolvConf: /dev/null
seccompDefault: true
syncFrequency: 5s
volumePluginDir: $disk/plugins
END
cat >"$disk/proxy.yaml" <<END
apiVersion: kubeproxy.config.k8s.io/v1alpha1
kind: KubeProxyConfiguration
mode: nftables
hostnameOverride: node
clientConnection: {kubeconfig: $keys/admin.conf}
clusterCIDR: $pods
conntrack: {maxPerCore: 0, min: 0}
END

keep containerd containerd --config "$disk/containerd.toml"
wait_for 30 containerd ctr version
ctr --namespace k8s.io images import "$bin/image.tar" >/dev/null
export KUBECONFIG=$keys/admin.conf
wait_for 60 "the API server" "$bin/kubernetes" kubectl get --raw /readyz
keep kubelet "$bin/kubernetes" kubelet --config "$disk/kubelet.yaml" --kubeconfig "$keys/node.conf" \
  --hostname-override node --node-ip "$node"
keep proxy "$bin/kubernetes" kube-proxy --config "$disk/proxy.yaml"
keep policies "$bin/addons" policies
wait
