package pnyx

import (
	"strings"
	"testing"

	"althing/process"
	"althing/process/simsig"
	"althing/protocol/internal/signed"
)

const smallFrame = 16 << 10

// behindLargeImage returns a cluster whose last replica is back after it missed an image of several frames.
func behindLargeImage(t *testing.T, n int) *cluster {
	c := newCluster(t, n, process.Config{Trailing: 8, FrameBytes: smallFrame})
	c.down[process.ID(n)] = true
	c.submit(1, "do add n 100")
	for i := range 60 {
		c.submit(1, "put k%d %s", i, strings.Repeat("v", 1000))
		c.tick(1)
	}
	c.passBarriers(1)
	c.down[process.ID(n)] = false
	return c
}

func TestImageLargerThanAFrame(t *testing.T) {
	for _, n := range []int{4, 7} {
		c := behindLargeImage(t, n)
		c.tick(20)
		c.agree("n", "100")
		c.tick(transferTicks)
		if uploads := c.replicas[1].transfers.uploads; len(uploads) > 0 {
			t.Errorf("replica 1 still keeps %d images for others", len(uploads))
		}
	}
}

// Chunks are lost while the sender passes further barriers. The download must not start over each time.
func TestDownloadOutlivesTheSendersImage(t *testing.T) {
	c := behindLargeImage(t, 4)
	chunks, before := 0, c.replicas[1].barriers
	c.filter = func(f *flight) bool {
		if _, ok := f.msg.(*Chunk); ok {
			chunks++
			return chunks%2 == 0
		}
		return true
	}
	for range 30 {
		if c.passBarriers(1); c.replicas[4].barriers > 0 {
			break
		}
	}
	if got := c.replicas[4].barriers; got != before || c.replicas[1].barriers < before+2 {
		t.Errorf("replica 4 has image %d, want %d; replica 1 has %d", got, before, c.replicas[1].barriers)
	}
}

func TestByzantineSourceOfAnImage(t *testing.T) {
	for name, change := range map[string]func(*Chunk) bool{
		"silent":       func(*Chunk) bool { return false },
		"stops":        func(m *Chunk) bool { return m.Offset == 0 },
		"forged":       func(m *Chunk) bool { m.Data = make([]byte, len(m.Data)); return true },
		"byte by byte": func(m *Chunk) bool { m.Data = m.Data[:1]; return true },
		"endless":      func(m *Chunk) bool { m.Size = maxImage + 1; return true },
		"growing":      func(m *Chunk) bool { m.Size += m.Offset; return true },
		"empty":        func(m *Chunk) bool { m.Size, m.Data = 0, nil; return true },
	} {
		t.Run(name, func(t *testing.T) {
			c, asked := behindLargeImage(t, 4), false
			c.filter = func(f *flight) bool {
				m, ok := f.msg.(*Chunk)
				asked = asked || ok && f.from == 1
				return !ok || f.from != 1 || change(m)
			}
			for range transferTicks + 20 {
				if c.tick(1); c.replicas[4].transfers.size > maxImage {
					t.Fatal("replica 4 accepts an image of any size")
				}
			}
			if c.agree("n", "100"); !asked {
				t.Error("the Byzantine replica was not asked")
			}
		})
	}
}

// The votes of f replicas are not enough for an image.
func TestImageWithoutAnHonestVote(t *testing.T) {
	c := newCluster(t, 7, process.Config{})
	c.filter = func(f *flight) bool {
		if _, ok := f.msg.(*Fetch); ok {
			t.Error("replica 1 fetches the forged image")
		}
		return true
	}
	image := &Image{Barriers: 1, Data: contents{"n": {[]byte("forged"), 1}}}
	for _, id := range []process.ID{6, 7, 6, 7} {
		c.tick(patience)
		c.send(id, &signed.Vote{Phase: signed.Stable, By: id, N: 1, Digest: image.digest()}, 1)
		c.send(id, &State{By: id, Image: image, Proof: certify(image, 6, 7)}, 1)
	}
	c.agree("n", "")
}

// Release 0.2 cannot decode Fetch and Chunk. It sends neither, and is sent an image that fits in one State.
func TestSmallImageIsOneMessage(t *testing.T) {
	c := newCluster(t, 4, process.Config{Trailing: 4})
	c.down[4] = true
	c.submit(1, "do add n 100")
	c.passBarriers(2)
	c.filter = func(f *flight) bool {
		if kind := f.msg.Kind(); kind == "Fetch" || kind == "Chunk" {
			t.Errorf("replica %d sends a %s", f.from, kind)
		}
		return true
	}
	c.down[4] = false
	c.tick(5)
	c.agree("n", "100")
}

// Release 0.2 saved certificates with a vote of another view. The Byzantine voter has left, so no quorum has the image.
func TestRecoversFromAnUnverifiableCertificate(t *testing.T) {
	c := newCluster(t, 4, process.Config{Trailing: 4})
	c.down[4] = true
	c.submit(1, "do add n 100")
	c.passBarriers(2)
	for _, id := range []process.ID{1, 3} {
		s := c.replicas[id].snapshot()
		p := s.Stable.Proof
		odd := &signed.Vote{Phase: signed.Stable, By: 2, View: 1, N: p.N, Digest: p.Digest}
		p.Votes[1].Sig = simsig.Sign(odd, 2).(*signed.Vote).Sig
		c.disks[id] = [][]byte{encode(s)}
		c.restart(id)
	}
	c.down[2], c.down[4] = true, false
	c.submit(1, "do add n 1")
	c.tick(8 * patience)
	if c.agree("n", "101"); c.unverified == 0 {
		t.Error("the certificates verify")
	}
	c.restart(4)
	c.passBarriers(1)
	for _, id := range []process.ID{1, 3, 4} {
		if s := c.replicas[id].stable; !simsig.Holds(simsig.Sign(s, id), id) || len(s.Proof.Votes) < 3 {
			t.Errorf("replica %d has no valid certificate after the next barrier", id)
		}
	}
}
