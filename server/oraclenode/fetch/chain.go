package fetch

import (
	"bytes"
	"context"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"althing/oracle/feeds"
)

// readChain makes a call, or reads a balance, at the block of the round.
func (x *exchange) readChain(ctx context.Context) feeds.Content {
	t := x.target
	block, err := t.blocks.find(ctx, x, x.round)
	if err != nil {
		return feeds.Content{Err: err}
	} else if t.last.Err == nil && t.block == block {
		return t.last.Content
	}
	// By its hash (EIP-1898), for behind one URL may be several nodes, of which another has not finalized the block.
	at := map[string]any{"blockHash": block.Hash, "requireCanonical": true}
	var text string
	if t.EVM.Data == "" {
		err = x.call(ctx, &text, "eth_getBalance", t.EVM.Address, at)
	} else {
		err = x.call(ctx, &text, "eth_call", map[string]any{"to": t.EVM.Address, "data": t.EVM.Data}, at)
	}
	if err != nil {
		return feeds.Content{Err: fmt.Errorf("block %d: %w", block.Number, err)}
	}
	digits, prefixed := strings.CutPrefix(text, "0x")
	if t.EVM.Data == "" {
		prefixed = prefixed && digits != "" && len(digits) <= 64
		digits = strings.Repeat("0", max(0, 64-len(digits))) + digits
	}
	result, err := hex.DecodeString(digits)
	if err != nil || !prefixed {
		return feeds.Content{Err: fmt.Errorf("block %d: the result is not a value in hexadecimal", block.Number)}
	}
	t.block = block
	return feeds.ChainContent(result, uint64(block.Number), time.Unix(int64(block.Timestamp), 0))
}

func (x *exchange) chainID(ctx context.Context) (id quantity, err error) {
	err = x.call(ctx, &id, "eth_chainId")
	return id, err
}

func (x *exchange) blockHeader(ctx context.Context, tag string) (h header, err error) {
	err = x.call(ctx, &h, "eth_getBlockByNumber", tag, false)
	if err == nil && (len(h.Hash) != hashLength || len(h.ParentHash) != hashLength) {
		err = fmt.Errorf("the node's block %s has no valid hashes", tag)
	}
	return h, err
}

// call makes a request of JSON-RPC 2.0.
func (x *exchange) call(ctx context.Context, result any, method string, params ...any) error {
	body, err := json.Marshal(map[string]any{"jsonrpc": "2.0", "id": 1, "method": method,
		"params": append([]any{}, params...)})
	if err != nil {
		return err
	}
	get := x.target.request
	post, err := http.NewRequestWithContext(ctx, http.MethodPost, get.URL.String(), bytes.NewReader(body))
	if err != nil {
		return err
	}
	post.Header, post.Host = get.Header.Clone(), get.Host
	post.Header.Set("Content-Type", "application/json")
	post.Header["Idempotency-Key"] = nil // not sent, but lets the transport retry on a connection that was closed
	if err := x.do(post); err != nil {
		return err
	}
	var answer struct {
		Result json.RawMessage
		Error  *struct {
			Code    int
			Message string
		}
	}
	switch err := json.Unmarshal(x.body, &answer); {
	case err != nil:
		return fmt.Errorf("%s: the answer is not JSON-RPC: is the url that of a node?", method)
	case answer.Error != nil:
		return fmt.Errorf("%s: the node answers error %d, %.200q", method, answer.Error.Code,
			x.fetcher.secrets.Replace(answer.Error.Message))
	case len(answer.Result) == 0 || string(answer.Result) == "null":
		return fmt.Errorf("%s %v: the node has no result", method, params)
	case json.Unmarshal(answer.Result, result) != nil:
		return fmt.Errorf("%s: the result has not the form that this method returns", method)
	}
	return nil
}

// A quantity is a number of JSON-RPC that is not negative.
type quantity int64

// UnmarshalText reads 0x and hexadecimal digits. The bound keeps sums and differences from overflowing.
func (q *quantity) UnmarshalText(text []byte) error {
	digits, prefixed := strings.CutPrefix(string(text), "0x")
	n, err := strconv.ParseUint(digits, 16, 60)
	if *q = quantity(n); !prefixed {
		return strconv.ErrSyntax
	}
	return err
}
