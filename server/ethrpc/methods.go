package ethrpc

import (
	"cmp"
	"context"
	"errors"
	"time"

	"althing/oracle/evm"
)

// A Tag names the state against which a request runs.
type Tag string

// The states of a chain.
const (
	Latest  Tag = "latest"  // after the newest block
	Pending Tag = "pending" // after the transactions that the node expects in the next block
)

// A Block is the part of a block's header that senders need.
type Block struct {
	Hash    Bytes
	Number  Quantity
	BaseFee *Quantity `json:"baseFeePerGas"` // nil on a chain without EIP-1559
}

// A Receipt is the outcome of a mined transaction.
type Receipt struct {
	Status          Quantity // 1 for success, 0 if the transaction reverted
	BlockNumber     Quantity
	GasUsed         Quantity
	ContractAddress Bytes
}

func (c *Client) quantity(ctx context.Context, method string, params ...any) (uint64, error) {
	var q Quantity
	err := c.Do(ctx, &q, method, params...)
	return uint64(q), err
}

// ChainID returns the EIP-155 identifier of the node's chain.
func (c *Client) ChainID(ctx context.Context) (uint64, error) { return c.quantity(ctx, "eth_chainId") }

// Head returns the newest block.
func (c *Client) Head(ctx context.Context) (b Block, err error) {
	if err = c.Do(ctx, &b, "eth_getBlockByNumber", Latest, false); err == nil && b.Hash == nil {
		err = errors.New("the node has no latest block: wait until it has synchronized")
	}
	return b, err
}

// Nonce returns the number of transactions that an account has sent.
func (c *Client) Nonce(ctx context.Context, a evm.Address, at Tag) (uint64, error) {
	return c.quantity(ctx, "eth_getTransactionCount", Bytes(a[:]), at)
}

// Call runs a contract's function without a transaction, and returns its result.
func (c *Client) Call(ctx context.Context, to evm.Address, data []byte, at Tag) ([]byte, error) {
	var result Bytes
	err := c.Do(ctx, &result, "eth_call", map[string]Bytes{"to": to[:], "data": data}, at)
	return result, err
}

// Estimate returns the gas that a transaction needs, or an error if it would revert.
func (c *Client) Estimate(ctx context.Context, from evm.Address, tx Transaction, at Tag) (uint64, error) {
	return c.quantity(ctx, "eth_estimateGas", tx.call(from), at)
}

// Receipt returns nil if the transaction is not in the chain.
func (c *Client) Receipt(ctx context.Context, hash Bytes) (r *Receipt, err error) {
	err = c.Do(ctx, &r, "eth_getTransactionReceipt", hash)
	return r, err
}

// maxSuggestion keeps sums of a node's prices far from overflow. It is 1,000,000 gwei.
const maxSuggestion = 1e15

// Fees returns what a transaction should offer after a block. Twice the base fee outlasts five full blocks.
func (c *Client) Fees(ctx context.Context, head Block) (Fees, error) {
	if head.BaseFee == nil {
		price, err := c.quantity(ctx, "eth_gasPrice")
		return Fees{Max: min(price, maxSuggestion), Tip: min(price, maxSuggestion)}, err
	}
	base := min(uint64(*head.BaseFee), maxSuggestion)
	tip, err := c.quantity(ctx, "eth_maxPriorityFeePerGas")
	if _, refused := errors.AsType[*Error](err); refused { // The method is not part of every node's API.
		tip, err = c.quantity(ctx, "eth_gasPrice")
		tip -= min(tip, base)
	}
	tip = min(tip, maxSuggestion)
	return Fees{Max: 2*base + tip, Tip: tip}, err
}

// An Account pays for transactions.
type Account struct {
	Address evm.Address
	Key     *evm.Key // nil if the node holds the key
}

// Unlocked returns the accounts for which the node signs. Only development nodes have any.
func (c *Client) Unlocked(ctx context.Context) (accounts []Account, err error) {
	var addresses []evm.Address
	err = c.Do(ctx, &addresses, "eth_accounts")
	if _, refused := errors.AsType[*Error](err); refused {
		return nil, nil
	}
	for _, a := range addresses {
		accounts = append(accounts, Account{Address: a})
	}
	return accounts, err
}

// Send signs and broadcasts a transaction. With a key, it returns the hash even if it returns an error, because the
// transaction may have arrived.
func (c *Client) Send(ctx context.Context, from Account, tx Transaction) (hash Bytes, err error) {
	if from.Key == nil {
		err = c.Do(ctx, &hash, "eth_sendTransaction", tx.request(from.Address))
		return hash, err
	}
	raw := tx.Sign(*from.Key)
	sum := evm.Keccak(raw)
	return sum[:], c.Do(ctx, nil, "eth_sendRawTransaction", Bytes(raw))
}

// Complete fills in the nonce, the gas and the fees of a single transaction. It offers at most limit per gas.
func (c *Client) Complete(ctx context.Context, from evm.Address, tx Transaction, limit uint64) (Transaction, error) {
	head, err := c.Head(ctx)
	if err != nil {
		return tx, err
	}
	if tx.Fees, err = c.Fees(ctx, head); err != nil {
		return tx, err
	}
	if tx.Nonce, err = c.Nonce(ctx, from, Pending); err != nil {
		return tx, err
	}
	gas, err := c.Estimate(ctx, from, tx, Latest)
	tx.Gas, tx.Fees, tx.Legacy = gas+gas/4, tx.Fees.Capped(limit), head.BaseFee == nil
	return tx, err
}

// Await polls for the receipt of a transaction until the context ends. It outlasts failures of the node.
func (c *Client) Await(ctx context.Context, hash Bytes) (*Receipt, error) {
	for pause := 20 * time.Millisecond; ; pause = min(2*pause, 2*time.Second) {
		receipt, err := c.Receipt(ctx, hash)
		if err == nil && receipt != nil {
			return receipt, nil
		}
		select {
		case <-ctx.Done():
			return nil, cmp.Or(err, ctx.Err())
		case <-time.After(pause):
		}
	}
}
