package signing

import (
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/binary"
	"slices"

	fast "github.com/oasisprotocol/curve25519-voi/primitives/ed25519"
)

// Headers of a call in which a client signs for the command that the call stands for. Members then
// need not be trusted to pass it on as it is, and it is done once, however many of them are asked.
const (
	HeaderClient    = "althing-client"        // its Public key
	HeaderNumber    = "althing-number"        // a client never gives a number to two commands
	HeaderSignature = "althing-signature-bin" // of SignCommands
	// HeaderWait asks the member to submit the command only if nobody else has done so for a while: so many
	// times etcd.SubmitAfter, for members take over one after the other. Large commands would hold up each other.
	HeaderWait = "althing-wait"
	// HeaderRevision asks the member to answer when it has come to that revision.
	HeaderRevision = "althing-revision"
	// HeaderChange has a change of the members that an operator has signed; see kv.SignMembers.
	HeaderChange = "althing-change-bin"
)

// Signatures are expensive, so a client signs all waiting commands at once: it signs the root of a Merkle tree whose
// leaves are the commands. Each command carries the signature, its leaf index and its Merkle path.

// MaxTogether bounds the commands that one signature is for.
const MaxTogether = 64

type hash = [sha256.Size]byte

func leaf(number uint64, cmd []byte) (sum hash) {
	var head [9]byte
	binary.BigEndian.PutUint64(head[1:], number)
	h := sha256.New()
	h.Write(head[:])
	h.Write(cmd)
	h.Sum(sum[:0])
	return sum
}

func join(left, right hash) hash {
	return sha256.Sum256(append(append([]byte{1}, left[:]...), right[:]...))
}

func signable(cluster uint64, root hash) []byte {
	return append(binary.BigEndian.AppendUint64([]byte("althing client\x00"), cluster), root[:]...)
}

// SignCommands returns a client's signature for each of up to MaxTogether commands to a cluster, which
// have numbers one after another from first on.
func SignCommands(k ed25519.PrivateKey, cluster, first uint64, cmds [][]byte) [][]byte {
	level := make([]hash, len(cmds))
	signatures := make([][]byte, len(cmds))
	for i, cmd := range cmds {
		level[i] = leaf(first+uint64(i), cmd)
	}
	paths := make([][]byte, len(cmds))
	for depth := 0; len(level) > 1; depth++ {
		if len(level)%2 == 1 {
			level = append(level, hash{}) // The last node has no sibling.
		}
		for i := range paths {
			paths[i] = append(paths[i], level[i>>depth^1][:]...)
		}
		next := make([]hash, len(level)/2)
		for i := range next {
			next[i] = join(level[2*i], level[2*i+1])
		}
		level = next
	}
	s := fast.Sign(fast.PrivateKey(k), signable(cluster, level[0]))
	for i := range signatures {
		signatures[i] = slices.Concat(s, []byte{byte(i)}, paths[i])
	}
	return signatures
}

// Root returns what the signature of a command really signs: the root of the commands that were signed
// together, and the signature for it.
func Root(number uint64, cmd, signature []byte) (root [sha256.Size]byte, of []byte, ok bool) {
	if len(signature) <= ed25519.SignatureSize {
		return root, nil, false
	}
	of, place, path := signature[:ed25519.SignatureSize], signature[ed25519.SignatureSize],
		signature[ed25519.SignatureSize+1:]
	if root = leaf(number, cmd); len(path)%len(root) != 0 || int(place) >= MaxTogether {
		return root, nil, false
	}
	for ; len(path) > 0; place, path = place/2, path[len(root):] {
		if beside := hash(path[:len(root)]); place%2 == 0 {
			root = join(root, beside)
		} else {
			root = join(beside, root)
		}
	}
	return root, of, place == 0
}

// VerifyRoot reports whether the client has signed a root.
func VerifyRoot(client Public, cluster uint64, root [sha256.Size]byte, of []byte) bool {
	return fast.VerifyWithOptions(client[:], signable(cluster, root), of, rules)
}

// proof is what a client signs to show that it has its key.
func proof(cluster uint64) []byte {
	return binary.BigEndian.AppendUint64([]byte("althing listener\x00"), cluster)
}

// Prove returns the proof with which a client may hear what comes of its commands. Who has seen it may hear it,
// too: these are members, which know it anyway.
func Prove(k ed25519.PrivateKey, cluster uint64) []byte {
	return fast.Sign(fast.PrivateKey(k), proof(cluster))
}

// Proves reports whether a proof is that of a client.
func Proves(client Public, cluster uint64, signature []byte) bool {
	return fast.VerifyWithOptions(client[:], proof(cluster), signature, rules)
}
