package objectstest

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"sync"

	"althing/server/objects"
)

// Buckets are properties of buckets in memory.
type Buckets struct {
	mu  sync.Mutex
	all map[string]objects.Properties
}

// NewBuckets returns buckets that all have the usual properties.
func NewBuckets() *Buckets { return &Buckets{all: map[string]objects.Properties{}} }

// Properties implements objects.Buckets.
func (b *Buckets) Properties(bucket string) (p objects.Properties, ok bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	p, ok = b.all[bucket]
	return p, ok
}

// Update implements objects.Buckets. It does not look for keys.
func (b *Buckets) Update(ctx context.Context, bucket string, defaults objects.Properties, change objects.Change) error {
	p, ok := b.Properties(bucket)
	if !ok {
		p = defaults
	}
	p, err := change(p)
	if err = cmp.Or(err, ctx.Err()); err != nil {
		return err
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.all[bucket] = p; p == defaults {
		delete(b.all, bucket)
	}
	return nil
}

// Names implements objects.Buckets.
func (b *Buckets) Names() []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Sorted(maps.Keys(b.all))
}

// Settings are those of a cluster, in memory. The zero value has the defaults.
type Settings struct {
	mu      sync.Mutex
	current objects.Settings
}

// Settings implements objects.SettingsStore.
func (s *Settings) Settings() (objects.Settings, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.current, nil
}

// SetSettings implements objects.SettingsStore.
func (s *Settings) SetSettings(_ context.Context, next objects.Settings) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.current = next
	return nil
}

// A User may read and write the paths that begin with one of these.
type User struct {
	Password    string
	Read, Write []string
}

// A Guard knows users by name.
type Guard map[string]User

// NewGuard returns a guard for these users. Without users, requests need none.
func NewGuard(users map[string]User) Guard { return users }

// Enabled implements objects.Guard.
func (g Guard) Enabled() bool { return len(g) > 0 }

// Login implements objects.Guard.
func (g Guard) Login(_ context.Context, name, password string) error {
	if u, ok := g[name]; !ok || u.Password != password {
		return &objects.Refusal{Why: objects.Denied, Text: "the name or the password is wrong"}
	}
	return nil
}

// Allows implements objects.Guard.
func (g Guard) Allows(user, path string, write bool) bool {
	u, ok := g[user]
	paths := u.Read
	if write {
		paths = u.Write
	}
	return !g.Enabled() || ok && slices.ContainsFunc(paths, func(p string) bool { return strings.HasPrefix(path, p) })
}
