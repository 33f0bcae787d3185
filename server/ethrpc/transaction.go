package ethrpc

import (
	"bytes"
	"encoding/binary"
	"slices"

	"althing/oracle/evm"
)

// Fees are what a transaction offers, in wei per gas.
type Fees struct {
	Max uint64 // the most that it pays in total; a legacy transaction pays exactly this
	Tip uint64 // the most that goes to the block's builder
}

// Capped returns the fees, lowered to a limit.
func (f Fees) Capped(limit uint64) Fees { return Fees{min(f.Max, limit), min(f.Tip, f.Max, limit)} }

// A Transaction calls or creates a contract.
type Transaction struct {
	ChainID, Nonce, Gas uint64
	Fees
	Legacy bool         // EIP-155 instead of EIP-1559, for a chain without a base fee
	To     *evm.Address // nil creates a contract
	Data   []byte
}

// dynamicFeeType is the EIP-2718 type of an EIP-1559 transaction.
const dynamicFeeType = 2

// Sign returns the signed transaction as eth_sendRawTransaction takes it. It transfers no ether.
func (tx Transaction) Sign(key evm.Key) []byte {
	var to []byte
	if tx.To != nil {
		to = tx.To[:]
	}
	call := slices.Concat(rlpUint(tx.Gas), rlpBytes(to), rlpUint(0), rlpBytes(tx.Data))
	if tx.Legacy {
		fields := slices.Concat(rlpUint(tx.Nonce), rlpUint(tx.Max), call)
		parity, rs := sign(key, rlpList(fields, rlpUint(tx.ChainID), rlpUint(0), rlpUint(0)))
		return rlpList(fields, rlpUint(35+2*tx.ChainID+parity), rs)
	}
	fields := slices.Concat(rlpUint(tx.ChainID), rlpUint(tx.Nonce), rlpUint(tx.Tip), rlpUint(tx.Max), call, rlpList())
	parity, rs := sign(key, append([]byte{dynamicFeeType}, rlpList(fields)...))
	return append([]byte{dynamicFeeType}, rlpList(fields, rlpUint(parity), rs)...)
}

// sign returns the parity of a signature, and its r and s as two RLP items.
func sign(key evm.Key, message []byte) (parity uint64, rs []byte) {
	s := key.Sign(evm.Keccak(message))
	return uint64(s[64] - 27), append(rlpNumber(s[:32]), rlpNumber(s[32:64])...)
}

// call returns the parameter of eth_estimateGas.
func (tx Transaction) call(from evm.Address) map[string]any {
	call := map[string]any{"from": Bytes(from[:]), "data": Bytes(tx.Data)}
	if tx.To != nil {
		call["to"] = Bytes(tx.To[:])
	}
	return call
}

// request returns the parameter of eth_sendTransaction.
func (tx Transaction) request(from evm.Address) map[string]any {
	r := tx.call(from)
	r["chainId"], r["nonce"], r["gas"] = Quantity(tx.ChainID), Quantity(tx.Nonce), Quantity(tx.Gas)
	if tx.Legacy {
		r["gasPrice"] = Quantity(tx.Max)
	} else {
		r["maxFeePerGas"], r["maxPriorityFeePerGas"] = Quantity(tx.Max), Quantity(tx.Tip)
	}
	return r
}

// The functions below encode RLP (Ethereum Yellow Paper, appendix B).

func rlpUint(n uint64) []byte { return rlpNumber(binary.BigEndian.AppendUint64(nil, n)) }

func rlpNumber(bigEndian []byte) []byte { return rlpBytes(bytes.TrimLeft(bigEndian, "\x00")) }

func rlpBytes(b []byte) []byte {
	if len(b) == 1 && b[0] < 0x80 {
		return []byte{b[0]}
	}
	return rlpPrefixed(0x80, b)
}

func rlpList(items ...[]byte) []byte { return rlpPrefixed(0xc0, slices.Concat(items...)) }

func rlpPrefixed(offset byte, payload []byte) []byte {
	if len(payload) <= 55 {
		return append([]byte{offset + byte(len(payload))}, payload...)
	}
	length := bytes.TrimLeft(binary.BigEndian.AppendUint64(nil, uint64(len(payload))), "\x00")
	return slices.Concat([]byte{offset + 55 + byte(len(length))}, length, payload)
}
