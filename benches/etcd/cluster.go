package main

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

// defaultMembers is the size of a cluster whose peers call each other directly.
const defaultMembers = 3

// peer is a member's peer URL, and the URL at which the other members call it.
type peer struct{ listen, advertised string }

// cluster is etcd processes on loopback, with mutual TLS and default durability.
type cluster struct {
	keys  string
	peers []peer
	// clients has the client URL of each member.
	clients   []string
	processes []*exec.Cmd
	// leader is the client URL of the leader. Calling it is etcd's best case.
	leader string
}

func (c *cluster) start(ctx context.Context, program, dir string) error {
	members := cmp.Or(len(c.peers), defaultMembers)
	urls, err := freeURLs(2 * members)
	if err != nil {
		return err
	}
	c.clients = urls[:members]
	if len(c.peers) == 0 {
		for _, url := range urls[members:] {
			c.peers = append(c.peers, peer{url, url})
		}
	}
	var initial []string
	for i, peer := range c.peers {
		initial = append(initial, fmt.Sprintf("m%d=%s", i, peer.advertised))
	}
	ca, certificate, key := c.file("ca.pem"), c.file("node.pem"), c.file("node.key")
	for i := range members {
		name := fmt.Sprintf("m%d", i)
		process := exec.Command(program,
			"--name", name, "--data-dir", filepath.Join(dir, name),
			"--listen-client-urls", c.clients[i], "--advertise-client-urls", c.clients[i],
			"--listen-peer-urls", c.peers[i].listen, "--initial-advertise-peer-urls", c.peers[i].advertised,
			"--initial-cluster", strings.Join(initial, ","),
			"--client-cert-auth", "--trusted-ca-file", ca, "--cert-file", certificate, "--key-file", key,
			"--peer-client-cert-auth", "--peer-trusted-ca-file", ca,
			"--peer-cert-file", certificate, "--peer-key-file", key,
			// The default of 2 GiB could fill up.
			"--quota-backend-bytes", "34359738368",
			// Batches are as large as Muniment's.
			"--max-txn-ops", "256",
			"--log-level", "fatal")
		process.Stderr = os.Stderr
		process.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
		if err := process.Start(); err != nil {
			return err
		}
		c.processes = append(c.processes, process)
	}
	for err = c.findLeader(ctx); err != nil && ctx.Err() == nil; err = c.findLeader(ctx) {
		time.Sleep(200 * time.Millisecond)
	}
	return err
}

func (c *cluster) stop() {
	for _, process := range c.processes {
		// It may have exited already, and a killed process has no result.
		_ = process.Process.Kill()
		_ = process.Wait()
	}
}

func (c *cluster) file(name string) string { return filepath.Join(c.keys, name) }

func (c *cluster) connect(url string) (*clientv3.Client, error) {
	files := transport.TLSInfo{
		TrustedCAFile: c.file("ca.pem"), CertFile: c.file("client.pem"), KeyFile: c.file("client.key"),
	}
	config, err := files.ClientConfig()
	if err != nil {
		return nil, err
	}
	return clientv3.New(clientv3.Config{Endpoints: []string{url}, TLS: config, Logger: zap.NewNop()})
}

// findLeader succeeds once every member responds, and one of them leads.
func (c *cluster) findLeader(ctx context.Context) error {
	c.leader = ""
	for _, url := range c.clients {
		client, err := c.connect(url)
		if err != nil {
			return err
		}
		status, err := client.Status(ctx, url)
		client.Close()
		if err != nil {
			return fmt.Errorf("etcd at %s: %w", url, err)
		}
		if status.Leader == status.Header.MemberId {
			c.leader = url
		}
	}
	if c.leader == "" {
		return fmt.Errorf("etcd has no leader")
	}
	return nil
}

func freeURLs(count int) ([]string, error) {
	var urls []string
	for range count {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return nil, err
		}
		// Held until all are chosen, so that they differ.
		defer listener.Close()
		urls = append(urls, "https://"+listener.Addr().String())
	}
	return urls, nil
}
