package objects

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"althing/server/kv"
)

// settingsKey has the Settings as JSON, in the store that all members agree on. It is absent while they are the
// defaults.
const settingsKey = "/althing/settings"

// Settings apply to all buckets of a cluster. The zero value has the defaults.
type Settings struct {
	// PlusAsSpace decodes a plus sign in a path of the Riak API as a space, as Riak does.
	PlusAsSpace bool `json:",omitempty"`
}

// A SettingsStore keeps the Settings, which are the same at all members.
type SettingsStore interface {
	// Settings returns a Refusal if this member has yet to learn them.
	Settings() (Settings, error)
	// SetSettings replaces them. It needs all members, and each of them uses the new ones once it has succeeded.
	SetSettings(ctx context.Context, s Settings) error
}

var errSettingsUnknown = &Refusal{Why: Busy, Text: "this member has yet to learn the cluster's settings: try again"}

// Settings implements SettingsStore.
func (a *Agreed) Settings() (Settings, error) {
	if !a.hasJoined() {
		return Settings{}, errSettingsUnknown
	}
	s, _, err := a.readSettings()
	return s, err
}

// readSettings returns the settings, and the revision of their last change; 0 if they have no key.
func (a *Agreed) readSettings() (s Settings, revision int64, err error) {
	r, err := a.store.Range(&kv.Range{Key: []byte(settingsKey)})
	if err != nil {
		return s, 0, fmt.Errorf("read the settings: %w", err)
	}
	if len(r.KVs) == 0 {
		return s, 0, nil
	}
	// A client of the etcd API can write anything here. All members then agree on the defaults, as for a bucket.
	if json.Unmarshal(r.KVs[0].Value, &s) != nil {
		s = Settings{}
	}
	return s, r.KVs[0].Mod, nil
}

// SetSettings implements SettingsStore. Members that disagree would store a write under a key where the others do not
// look for it, so a change does not start unless all of them are up to date.
func (a *Agreed) SetSettings(ctx context.Context, next Settings) error {
	if err := a.awaitMajority(ctx); err != nil {
		return err
	}
	old, revision, err := a.readSettings()
	if err != nil {
		return err
	}
	// A request that changes nothing waits too, because it may repeat one that some member has not confirmed.
	if err := a.confirmSettings(ctx, "every member must confirm the settings"); err != nil || next == old {
		return err
	}
	var op kv.Op = &kv.DeleteRange{Key: []byte(settingsKey)}
	if next != (Settings{}) {
		if err := a.local.Upgraded(); err != nil {
			return err
		}
		value, _ := json.Marshal(&next) // Booleans always marshal.
		op = &kv.Put{Key: []byte(settingsKey), Value: value}
	}
	write, cancel := context.WithTimeout(ctx, majorityWait)
	defer cancel()
	if _, err := a.compareAndSwap(write, []byte(settingsKey), revision, op); errors.Is(err, errConcurrentChange) {
		return &Refusal{Why: Busy, Text: "the settings were changed concurrently: try again"}
	} else if err != nil {
		return err
	}
	return a.confirmSettings(ctx, "the settings are changed, but a member uses the former ones until it confirms them")
}

// confirmSettings returns an error that starts with reason, unless every member has stored what this one has.
func (a *Agreed) confirmSettings(ctx context.Context, reason string) error {
	current, _ := a.store.Revisions()
	silent, err := a.unconfirmed(ctx, current)
	if err == nil && len(silent) > 0 {
		err = &Refusal{Why: Busy, Text: reason + ", and these did not: " + strings.Join(silent, ", ") +
			"; start, upgrade or remove them, and repeat the request"}
	}
	return err
}
