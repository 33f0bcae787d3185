package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"althing/bench/api"
	"althing/bench/result"
	"althing/process"
)

// Names of servers in rows.
const (
	althing    = "althing"
	etcd       = "etcd 3.7.3"
	comet      = "CometBFT 0.40.1"
	cometTuned = "CometBFT 0.40.1 tuned"
)

// api measures servers of the etcd API. They are built first, each within its
// own module: from this tree, and from etcd's.
func (r *run) api(ctx context.Context, dir, part string) ([]result.Row, error) {
	own, err := r.buildAlthing(ctx, dir)
	if err != nil {
		return nil, err
	}
	ours := api.Server{Name: althing, Path: own, Args: []string{"serve"}, Profiled: true}
	if part == "ranges" {
		return api.MeasureRanges(ctx, ours, r.options(dir))
	}
	servers, err := r.chosen(ctx, dir, "etcd", ours, api.Server{Name: etcd, Path: r.Etcd})
	if err != nil {
		return nil, err
	}
	o := r.options(dir)
	switch part {
	case "kubernetes":
		rows, err := api.MeasureKubernetes(ctx, servers, o)
		if ctx.Err() != nil || !slices.ContainsFunc(servers, func(s api.Server) bool { return s.Name == althing }) {
			return rows, err
		}
		idle, failed := api.MeasureIdleRanges(ctx, ours, o)
		return append(rows, idle...), errors.Join(err, failed)
	case "apiserver":
		return api.MeasureAPIServer(ctx, servers, o)
	case "large":
		return api.MeasureLarge(ctx, servers, o)
	case "stored":
		return api.MeasureStored(ctx, servers, o, r.Keys)
	}
	if o.Tool, err = build(ctx, ".", "go.etcd.io/etcd/v3/tools/benchmark", filepath.Join(dir, "benchmark")); err != nil {
		return nil, err
	}
	return api.Measure(ctx, servers, o)
}

// apiServer measures the servers under a real kube-apiserver. Without that program, the part is skipped.
func (r *run) apiServer(ctx context.Context, dir string) ([]result.Row, error) {
	path, err := exec.LookPath(cmp.Or(r.APIServer, "kube-apiserver"))
	if err != nil && r.APIServer != "" {
		return nil, fmt.Errorf("find the program of --kube-apiserver: %w", err)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "skipping part apiserver: kube-apiserver is not in PATH. It is among the server "+
			"binaries of each Kubernetes release (https://kubernetes.io/releases/download/). Put it in PATH, or "+
			"pass --kube-apiserver=FILE.")
		return nil, nil
	}
	r.APIServer = path
	return r.api(ctx, dir, "apiserver")
}

func (r *run) options(dir string) api.Options {
	return api.Options{Dir: dir, Ready: r.Ready, Warm: r.Warm, Measure: r.Measure, Loads: r.Loads, Profile: r.Profile,
		APIServer: r.APIServer}
}

// liars measures the protocols that survive members that lie: with clients that ask the members, with
// clients behind a proxy, which signs for them, and with clients that sign each command. The peer is
// CometBFT.
func (r *run) liars(ctx context.Context, dir string) ([]result.Row, error) {
	own, err := r.buildAlthing(ctx, dir)
	if err != nil {
		return nil, err
	}
	var servers []api.Server
	for _, name := range served(process.Byzantine) {
		s := api.Server{Name: name, Path: own, Args: []string{"serve", "--protocol", name}, Signs: true, Profiled: true}
		together := s
		together.Name, together.Together = signedTogether(name), true
		servers = append(servers, s, together)
		if name != signing {
			continue
		}
		each, proxy := s, s
		each.Name, each.Each = eachSigned(name), true
		proxy.Name, proxy.Proxy = proxied(name), []string{"proxy"}
		servers = append(servers, proxy, each)
	}
	servers = append(servers, api.Server{Name: comet}, api.Server{Name: cometTuned, Args: []string{"--tuned"}})
	if servers, err = r.chosen(ctx, dir, "comet", servers...); err != nil {
		return nil, err
	}
	return api.MeasureLiars(ctx, servers, r.options(dir))
}

// chosen returns the servers that --systems asks for. Those without a path are the peer, a command of this module. It
// takes minutes to build, so that is done only if it is asked for.
func (r *run) chosen(ctx context.Context, dir, peer string, all ...api.Server) (servers []api.Server, err error) {
	path := ""
	for _, s := range all {
		if len(r.Systems) > 0 && !slices.Contains(r.Systems, s.Name) {
			continue
		}
		if s.Path == "" && path == "" {
			if path, err = build(ctx, ".", "althing/bench/cmd/"+peer, filepath.Join(dir, peer)); err != nil {
				return nil, err
			}
		}
		s.Path = cmp.Or(s.Path, path)
		servers = append(servers, s)
	}
	return servers, nil
}

// signing is the protocol that is measured with a proxy and with each command signed, too: they cost the same with each.
const signing = "pbft"

// proxied names a protocol whose clients ask a proxy.
func proxied(protocol string) string { return protocol + " behind a proxy" }

// signedTogether names a protocol whose clients sign once for up to 64 commands.
func signedTogether(protocol string) string { return protocol + " with 64 signed together" }

// eachSigned names a protocol whose clients sign each command.
func eachSigned(protocol string) string { return protocol + " with each command signed" }

func (r *run) buildAlthing(ctx context.Context, dir string) (string, error) {
	if r.Althing != "" {
		return filepath.Abs(r.Althing)
	}
	list := exec.CommandContext(ctx, "go", "list", "-m", "-f", "{{.Dir}}", "althing")
	list.Stderr = os.Stderr
	tree, err := list.Output()
	if err != nil {
		return "", fmt.Errorf("find the module althing: run this within bench: %w", err)
	}
	return build(ctx, strings.TrimSpace(string(tree)), "althing/cmd/althing", filepath.Join(dir, "althing"))
}

func build(ctx context.Context, module, pkg, path string) (string, error) {
	c := exec.CommandContext(ctx, "go", "build", "-o", path, pkg)
	c.Dir, c.Stderr = module, os.Stderr
	if err := c.Run(); err != nil {
		return "", fmt.Errorf("build %s: %w", pkg, err)
	}
	return path, nil
}
