package main

import (
	"net/http"
	"time"

	"althing/internal/connect"
)

// tlsFlags are the connection flags under the names that the ring command uses.
type tlsFlags struct{ connect.Flags }

func (c *tlsFlags) scheme() string { return c.Scheme() }

func (c *tlsFlags) client(timeout time.Duration) (*http.Client, error) { return c.HTTP(timeout) }
