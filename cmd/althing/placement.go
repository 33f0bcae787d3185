package main

import (
	"fmt"
	"net"
	"os"
	"path/filepath"

	"althing/internal/signing"
)

// place finds free ports for so many members.
func (c *cluster) place(host string, port, nodes, count int) error {
	var held []net.Listener // until all are found, so that none is found twice
	defer func() {
		for _, l := range held {
			l.Close()
		}
	}()
	for tries := 0; len(c.Members) < nodes; tries++ {
		ls, err := ports(host, port, count)
		held = append(held, ls...)
		switch first := len(c.Members) == 0; {
		case err == nil:
			m := placement{Name: fmt.Sprintf("n%d", len(c.Members)+1),
				Client: ls[0].Addr().String(), Peer: ls[1].Addr().String(), Metrics: ls[2].Addr().String()}
			if count > 3 {
				m.Redis = ls[3].Addr().String()
			}
			c.Members = append(c.Members, m)
		case first || tries >= maxPortTries:
			return err
		}
		if port != 0 {
			port += portStep
		}
	}
	return nil
}

// makeKeys gives each member a key to sign with.
func (c *cluster) makeKeys(dir string) error {
	for _, m := range c.Members {
		own := filepath.Join(dir, m.Name)
		if err := os.Mkdir(own, 0o700); err != nil {
			return err
		}
		k, err := signing.Create(filepath.Join(own, signingFile))
		if err != nil {
			return err
		}
		c.Keys = append(c.Keys, m.Name+"="+k.String())
	}
	k, err := signing.Create(filepath.Join(dir, operatorFile))
	c.Operator = k.String()
	return err
}
