package client

import (
	"context"
	"crypto/ed25519"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"time"

	"althing/server/consortium/api"
	"althing/server/consortium/governance"
)

const configPath = "/tx/config"

// Configuration returns the members, the policies and the pending changes. It trusts the member, even with MemberKeys,
// and does not remove control characters from its text. It refuses members whose names are invalid.
func (c *Client) Configuration(ctx context.Context) (*api.Configuration, error) {
	b, err := c.fetch(ctx, configPath)
	if err != nil && strings.HasPrefix(err.Error(), `"config" is no transaction`) {
		return nil, fmt.Errorf("%s runs an earlier release, which cannot change the configuration: upgrade it", c.URL)
	} else if err != nil {
		return nil, err
	}
	config := new(api.Configuration)
	if err := json.Unmarshal(b, config); err != nil {
		return nil, fmt.Errorf("read the answer of %s: %w", c.URL, err)
	}
	for _, m := range config.Members { // Callers build lists of trusted keys from them.
		if err := governance.CheckName(m.Name); err != nil {
			return nil, fmt.Errorf("%s reports a member with the %w; restart it with other names in --member-keys",
				c.URL, err)
		}
	}
	return config, nil
}

// Approve makes the member approve a change of a configuration that it has reported. key is the member's signing key,
// or that of one of its operators. The change takes effect once a quorum has approved the same.
func (c *Client) Approve(
	ctx context.Context, key ed25519.PrivateKey, of *api.Configuration, change governance.Change,
) (approved api.Approved, err error) {
	a := governance.Approval{Cluster: of.Cluster, Era: of.Era, Replica: of.Replica, Issued: time.Now(), Change: change}
	signed, err := a.Sign(key)
	if err != nil {
		return approved, err
	}
	body, err := json.Marshal(signed)
	if err != nil {
		return approved, err
	}
	r, err := c.do(ctx, http.MethodPost, configPath, string(body))
	if err != nil {
		return approved, err
	}
	if r.status != http.StatusOK {
		return approved, c.responseError(r)
	}
	if err := json.Unmarshal(r.body, &approved); err != nil {
		return approved, fmt.Errorf("read the answer of %s: %w", c.URL, err)
	}
	return approved, nil
}
