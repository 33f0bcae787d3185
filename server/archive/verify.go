package archive

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
)

// Verify downloads every object of the generations that a name or a number selects, or of all. It checks their
// checksums, and the records of the segments. Generation.Problems and Generation.Spans then reflect the damage.
// A generation that the key does not open is skipped.
func (c *Catalog) Verify(
	ctx context.Context, generation string, progress func(done, total int64),
) (checked []*Generation, skipped []error, err error) {
	all, err := c.selected(generation)
	if err != nil {
		return nil, nil, fmt.Errorf("%w: %w", ErrNotRestorable, err)
	}
	var done, total int64
	for _, g := range all {
		_, _, bytes := g.Size()
		total += bytes
	}
	for _, g := range all {
		_, _, bytes := g.Size()
		if err := c.Key.opens(g.Head.Key); err != nil && g.Head != (Head{}) {
			skipped = append(skipped, fmt.Errorf("generation %d: %w", g.Number, err))
		} else if err := c.verify(ctx, g, func(n int64) { progress(done+n, total) }); err != nil {
			return nil, nil, err
		} else {
			checked = append(checked, g)
		}
		done += bytes
	}
	return checked, skipped, nil
}

func (c *Catalog) verify(ctx context.Context, g *Generation, progress func(done int64)) error {
	var done int64
	var found []*DamageError
	check := func(err error) error {
		if d, ok := errors.AsType[*DamageError](err); ok {
			found = append(found, d)
			return nil
		}
		return err
	}
	for _, b := range g.bases {
		if err := check(c.readBase(ctx, g, b, io.Discard, func(n int64) { progress(done + n) })); err != nil {
			return err
		}
		done += b.size
	}
	for s, err := range c.download(ctx, g.Name, g.segments) {
		if err == nil {
			done, err = done+s.size, s.each(func(*record) bool { return true })
		}
		if err := check(err); err != nil {
			return err
		}
		progress(done)
	}
	return c.forgetUnlessExpired(ctx, g, found)
}

// forgetUnlessExpired records damage. An object that is missing now may have expired since the listing.
func (c *Catalog) forgetUnlessExpired(ctx context.Context, g *Generation, found []*DamageError) error {
	if len(found) == 0 {
		return nil
	}
	bases, err := c.bases(ctx, g.Name)
	if err != nil {
		return err
	}
	expired := len(bases) > 0 && len(g.bases) > 0 && bases[0].compare(g.bases[0].baseID) > 0
	for _, d := range found {
		g.forget(d)
	}
	if expired { // Problems still finds a hole after the first base backup.
		g.first = bases[0].from
		g.damage = slices.DeleteFunc(g.damage, func(d damage) bool {
			return d.err.Missing && slices.Contains(found, d.err)
		})
	}
	return nil
}
