// Command addons has the parts of a cluster that Kubernetes leaves to others: name service, volumes, and the
// enforcement of NetworkPolicy. Its first argument names the part to be.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/coredns/coredns/coremain"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/clientcmd"

	// CoreDNS's plugins that manifests/dns.yaml configures.
	_ "github.com/coredns/coredns/plugin/cache"
	_ "github.com/coredns/coredns/plugin/errors"
	_ "github.com/coredns/coredns/plugin/kubernetes"
	_ "github.com/coredns/coredns/plugin/ready"
)

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "addons:", err)
		os.Exit(1)
	}
}

func run(arguments []string) error {
	if len(arguments) == 0 {
		return errors.New("usage: addons dns [FLAG...] | policies | volumes FOLDER")
	}
	if arguments[0] == "dns" {
		os.Args = arguments
		coremain.Run()
		return nil
	}
	config, err := clientcmd.BuildConfigFromFlags("", os.Getenv("KUBECONFIG"))
	if err != nil {
		return err
	}
	cluster, err := kubernetes.NewForConfig(config)
	if err != nil {
		return err
	}
	switch arguments[0] {
	case "policies":
		return enforcePolicies(context.Background(), cluster)
	case "volumes":
		return provisionVolumes(context.Background(), cluster, arguments[1])
	default:
		return fmt.Errorf("no part %q", arguments[0])
	}
}
