// Package kube runs a real kube-apiserver on loopback, and gives it a workload whose results it verifies.
package kube

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"althing/bench/child"
	"althing/internal/kubeapi"
)

const (
	// startPatience bounds the wait for a server to become ready, and poll is how often it is asked meanwhile.
	startPatience, poll = 90 * time.Second, 100 * time.Millisecond
	// quotedBytes is how much of a log an error quotes.
	quotedBytes = 2000
)

// A Server is a running kube-apiserver.
type Server struct {
	Client  *kubeapi.Client // authenticated as an administrator
	process *child.Child
}

// Start runs the program at path with its files in dir, on the etcd endpoints (host:port), and waits until it is ready.
func Start(ctx context.Context, path, dir string, endpoints []string) (*Server, error) {
	addrs, err := child.FreeAddrs(1)
	if err != nil {
		return nil, fmt.Errorf("find a free port: %w", err)
	}
	var urls []string
	for _, endpoint := range endpoints {
		urls = append(urls, "http://"+endpoint)
	}
	setup, err := kubeapi.NewSetup(dir, addrs[0], urls)
	if err != nil {
		return nil, err
	}
	log, err := os.Create(filepath.Join(dir, "log"))
	if err != nil {
		return nil, fmt.Errorf("create the log of kube-apiserver: %w", err)
	}
	defer log.Close()
	process, err := child.Start(ctx, log, path, setup.Args...)
	if err != nil {
		return nil, err
	}
	s := &Server{setup.Client, process}
	if err := s.awaitReady(ctx); err != nil {
		text, _ := os.ReadFile(log.Name()) // Without the log, the error still stands.
		return nil, errors.Join(fmt.Errorf("start kube-apiserver: %w: %s", err, tail(text)), s.Stop())
	}
	return s, nil
}

func (s *Server) awaitReady(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, startPatience)
	defer cancel()
	for {
		err := s.Client.Call(ctx, http.MethodGet, "/readyz", nil, nil)
		if err == nil || ctx.Err() != nil {
			return err
		}
		if _, err := s.process.PeakMemory(); err != nil { // A process that has exited has no memory.
			return errors.New("it exited")
		}
		time.Sleep(poll)
	}
}

// Stop kills the server, which has no state of its own.
func (s *Server) Stop() error {
	s.Client.HTTP.CloseIdleConnections()
	return s.process.Kill()
}

func tail(text []byte) []byte { return text[max(0, len(text)-quotedBytes):] }
