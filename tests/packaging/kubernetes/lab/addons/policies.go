package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	core "k8s.io/api/core/v1"
	networking "k8s.io/api/networking/v1"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/cache"
)

// enforcePolicies keeps the node's nftables in step with the cluster's NetworkPolicies.
func enforcePolicies(ctx context.Context, cluster kubernetes.Interface) error {
	factory := informers.NewSharedInformerFactory(cluster, 0)
	pods, namespaces := factory.Core().V1().Pods(), factory.Core().V1().Namespaces()
	policies := factory.Networking().V1().NetworkPolicies()

	changed := make(chan struct{}, 1)
	note := func() {
		select {
		case changed <- struct{}{}:
		default: // one is waiting already, and one look at everything serves all changes
		}
	}
	for _, informer := range []cache.SharedIndexInformer{pods.Informer(), namespaces.Informer(), policies.Informer()} {
		if _, err := informer.AddEventHandler(cache.ResourceEventHandlerFuncs{
			AddFunc: func(any) { note() }, UpdateFunc: func(any, any) { note() }, DeleteFunc: func(any) { note() },
		}); err != nil {
			return err
		}
	}
	factory.Start(ctx.Done())
	factory.WaitForCacheSync(ctx.Done())

	for range changed {
		known := state{namespaces: map[string]labels.Set{}}
		// Reading from a cache that is filled can't fail.
		known.pods, _ = pods.Lister().List(labels.Everything())
		known.policies, _ = policies.Lister().List(labels.Everything())
		all, _ := namespaces.Lister().List(labels.Everything())
		for _, namespace := range all {
			known.namespaces[namespace.Name] = namespace.Labels
		}
		known.pods = slices.DeleteFunc(known.pods, func(pod *core.Pod) bool {
			ended := pod.Status.Phase == core.PodSucceeded || pod.Status.Phase == core.PodFailed
			return ended || pod.Status.PodIP == "" || pod.Spec.HostNetwork
		})
		nft := exec.CommandContext(ctx, "nft", "--file", "-")
		nft.Stdin, nft.Stderr = strings.NewReader(known.rules()), os.Stderr
		if err := nft.Run(); err != nil {
			fmt.Fprintln(os.Stderr, "nft refused the rules, and is asked again:", err)
			time.AfterFunc(time.Second, note)
		}
	}
	return nil
}

// state is what the rules depend on.
type state struct {
	pods       []*core.Pod
	namespaces map[string]labels.Set
	policies   []*networking.NetworkPolicy
}

// direction is one of the two that a policy can restrict, and how nftables calls the two ends of a packet in it.
type direction struct {
	kind            networking.PolicyType
	chain, pod, end string
}

var directions = []direction{
	{networking.PolicyTypeIngress, "to", "daddr", "saddr"},
	{networking.PolicyTypeEgress, "from", "saddr", "daddr"},
}

// rules returns an nftables table that takes the place of the one before. Pods are routed, not bridged, so that
// whatever a pod sends or gets passes the forward hook, and after kube-proxy has put a pod's address in the place of a
// Service's. What the node itself sends, such as the kubelet's probes, does not pass it, just as Kubernetes wants it.
//
// Only answers pass unseen. A connection that was open before a policy forbade it is thus cut.
func (s *state) rules() string {
	var jumps, chains strings.Builder
	for _, pod := range s.pods {
		for _, direction := range directions {
			allowed, isolated := s.allowed(pod, direction)
			if !isolated {
				continue
			}
			address := pod.Status.PodIP
			chain := direction.chain + "_" + strings.ReplaceAll(address, ".", "_")
			fmt.Fprintf(&jumps, "ip %s %s jump %s\n", direction.pod, address, chain)
			fmt.Fprintf(&chains, "chain %s {\n%sdrop\n}\n", chain, allowed)
		}
	}
	const table = "inet network_policies"
	return fmt.Sprintf("table %[1]s\ndelete table %[1]s\ntable %[1]s {\n%[2]schain forward {\n"+
		"type filter hook forward priority filter\nct direction reply accept\n%[3]s}\n}\n",
		table, chains.String(), jumps.String())
}

// allowed returns the rules that let a pod's traffic in one direction pass, and whether any policy restricts it at all.
func (s *state) allowed(pod *core.Pod, direction direction) (rules string, isolated bool) {
	for _, policy := range s.policies {
		if policy.Namespace != pod.Namespace || !matches(&policy.Spec.PodSelector, pod.Labels) ||
			!slices.Contains(policy.Spec.PolicyTypes, direction.kind) {
			continue
		}
		isolated = true
		if direction.kind == networking.PolicyTypeIngress {
			for _, rule := range policy.Spec.Ingress {
				rules += s.rule(pod, direction, rule.From, rule.Ports)
			}
		} else {
			for _, rule := range policy.Spec.Egress {
				rules += s.rule(pod, direction, rule.To, rule.Ports)
			}
		}
	}
	return rules, isolated
}

// rule returns the nftables rules for one rule of a policy: one for each address and port that it allows.
func (s *state) rule(pod *core.Pod, direction direction, peers []networking.NetworkPolicyPeer, ports []networking.NetworkPolicyPort) string {
	var rules strings.Builder
	allow := func(addresses string, other *core.Pod) {
		receiver := pod
		if direction.kind == networking.PolicyTypeEgress {
			receiver = other
		}
		if len(ports) == 0 {
			fmt.Fprintln(&rules, addresses, "return")
		}
		for _, port := range ports {
			if match, known := portMatch(port, receiver); known {
				fmt.Fprintln(&rules, addresses, match, "return")
			}
		}
	}
	if len(peers) == 0 {
		allow("", nil)
	}
	for _, peer := range peers {
		if block := peer.IPBlock; block != nil {
			if strings.Contains(block.CIDR, ":") {
				continue // the lab has no IPv6
			}
			match := fmt.Sprintf("ip %s %s", direction.end, block.CIDR)
			for _, except := range block.Except {
				match += fmt.Sprintf(" ip %s != %s", direction.end, except)
			}
			allow(match, nil)
			continue
		}
		for _, other := range s.pods {
			if s.selects(peer, pod.Namespace, other) {
				allow(fmt.Sprintf("ip %s %s", direction.end, other.Status.PodIP), other)
			}
		}
	}
	return rules.String()
}

// selects tells whether a peer of a policy in the namespace `home` means the pod.
func (s *state) selects(peer networking.NetworkPolicyPeer, home string, pod *core.Pod) bool {
	if peer.NamespaceSelector == nil && pod.Namespace != home {
		return false
	}
	return (peer.NamespaceSelector == nil || matches(peer.NamespaceSelector, s.namespaces[pod.Namespace])) &&
		(peer.PodSelector == nil || matches(peer.PodSelector, pod.Labels))
}

func matches(selector *meta.LabelSelector, set labels.Set) bool {
	compiled, err := meta.LabelSelectorAsSelector(selector)
	return err == nil && compiled.Matches(set) // the API server takes no selector that fails here
}

// portMatch returns the nftables match of a policy's port. A port's name is looked up in the pod that receives the
// traffic, and matches nothing when that has none of the name.
func portMatch(port networking.NetworkPolicyPort, receiver *core.Pod) (match string, known bool) {
	protocol := strings.ToLower(string(*port.Protocol))
	switch {
	case port.Port == nil:
		return "meta l4proto " + protocol, true
	case port.EndPort != nil:
		return fmt.Sprintf("%s dport %d-%d", protocol, port.Port.IntVal, *port.EndPort), true
	case port.Port.StrVal == "":
		return fmt.Sprintf("%s dport %d", protocol, port.Port.IntVal), true
	case receiver == nil:
		return "", false
	}
	for _, container := range receiver.Spec.Containers {
		for _, candidate := range container.Ports {
			if candidate.Name == port.Port.StrVal && candidate.Protocol == *port.Protocol {
				return fmt.Sprintf("%s dport %d", protocol, candidate.ContainerPort), true
			}
		}
	}
	return "", false
}
