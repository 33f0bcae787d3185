package api

import (
	"context"
	"crypto/ed25519"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"althing/internal/signing"
	"althing/server/etcd"
	"althing/server/kv"
)

// signers is how many keys the clients of a signer share. The numbers of each must come nearly in order.
const signers = 256

// A signer signs each put on its way to a member.
type signer struct {
	cluster uint64
	next    atomic.Uint64
	keys    [signers]struct {
		sync.Mutex
		private ed25519.PrivateKey
		public  string
		number  uint64
	}
}

func newSigner(cluster uint64) (*signer, error) {
	s := &signer{cluster: cluster}
	for i := range s.keys {
		_, private, err := ed25519.GenerateKey(nil)
		if err != nil {
			return nil, fmt.Errorf("generate the key of a client: %w", err)
		}
		k := &s.keys[i]
		k.private, k.public, k.number = private, signing.Of(private).String(), uint64(time.Now().UnixNano())
	}
	return s, nil
}

func (s *signer) sign(ctx context.Context, method string, request, reply any, conn *grpc.ClientConn,
	invoke grpc.UnaryInvoker, options ...grpc.CallOption) error {
	put, ok := request.(*pb.PutRequest)
	if !ok {
		return invoke(ctx, method, request, reply, conn, options...)
	}
	c, err := etcd.CommandOf(put)
	if err != nil {
		return err
	}
	k := &s.keys[s.next.Add(1)%signers]
	k.Lock()
	k.number++
	number := k.number
	k.Unlock()
	signature := signing.SignCommands(k.private, s.cluster, number, [][]byte{kv.Encode(c)})[0]
	ctx = metadata.AppendToOutgoingContext(ctx, signing.HeaderClient, k.public,
		signing.HeaderNumber, strconv.FormatUint(number, 10), signing.HeaderSignature, string(signature))
	return invoke(ctx, method, request, reply, conn, options...)
}
