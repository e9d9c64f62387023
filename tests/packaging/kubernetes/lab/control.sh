# shellcheck shell=bash
# The first process in the namespaces of the control plane. When it ends, so does every process of the lab.
. "$(dirname "$0")/common.sh"
read -r pid _ </proc/self/stat # the machine's number for this process, as /proc is still the machine's
mount -t proc proc /proc
mount -t tmpfs tmpfs /run
hostname control

# A bridge has its address whether or not the node's cable is plugged in. The way to a Service leads over the node, where
# kube-proxy's rules are.
ip link set lo up
ip link add hosts type bridge
ip address add "$control/24" dev hosts
ip link set hosts up
ip route add "$pods" via "$node"
ip route add "$services" via "$node"
ip route add "$balancers" via "$node"
cat >"$run/resolv.conf" <<END
nameserver $dns
search default.svc.cluster.local svc.cluster.local cluster.local
options ndots:5
END
mount --bind "$run/resolv.conf" /etc/resolv.conf

kubernetes=$bin/kubernetes
keep etcd "$kubernetes" etcd --data-dir "$LAB/etcd" --unsafe-no-fsync --log-level warn

keep apiserver "$kubernetes" kube-apiserver --etcd-servers http://127.0.0.1:2379 --advertise-address "$control" \
  --tls-cert-file "$keys/apiserver.crt" --tls-private-key-file "$keys/apiserver.key" --client-ca-file "$keys/ca.crt" \
  --kubelet-client-certificate "$keys/admin.crt" --kubelet-client-key "$keys/admin.key" \
  --kubelet-preferred-address-types InternalIP --authorization-mode Node,RBAC --enable-admission-plugins NodeRestriction \
  --service-account-issuer https://kubernetes.default.svc --service-account-key-file "$keys/accounts.key" \
  --service-account-signing-key-file "$keys/accounts.key" --service-cluster-ip-range "$services"

keep controllers "$kubernetes" kube-controller-manager --kubeconfig "$keys/admin.conf" --leader-elect=false \
  --service-account-private-key-file "$keys/accounts.key" --root-ca-file "$keys/ca.crt" \
  --use-service-account-credentials --node-monitor-grace-period 20s --flex-volume-plugin-dir "$LAB/plugins"

keep scheduler "$kubernetes" kube-scheduler --kubeconfig "$keys/admin.conf" --leader-elect=false

KUBECONFIG=$keys/admin.conf keep volumes "$bin/addons" volumes "$LAB/volumes"

echo "$pid" >"$run/control.pid"
wait
