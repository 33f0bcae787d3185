package feeds

import (
	"cmp"
	"encoding/hex"
	"errors"
	"fmt"
	"math/big"
	"strconv"
	"time"

	"althing/oracle/evm"
)

const (
	wordBytes        = 32
	maxWord          = 1023
	maxChainDecimals = 36
	etherDecimals    = 18
)

// A ChainRead is a call or a balance on an EVM chain. The URL of its Document is a JSON-RPC endpoint.
type ChainRead struct {
	BlockRule
	Address evm.Address
	Data    string // of a call: 0x and its digits; empty: the balance of Address is read
}

// A BlockRule selects a block from the time of a round alone, so that all operators read the same one.
type BlockRule struct {
	ChainID  uint64
	Lag      time.Duration
	Interval time.Duration // whole seconds, at least one
}

// Cutoff returns a Unix time in seconds. The block of the round is the last one whose timestamp is not after it.
func (r BlockRule) Cutoff(round time.Time) int64 {
	t := round.Add(-r.Lag).Unix()
	return t - t%int64(r.Interval/time.Second)
}

// ChainContent returns the content of a ChainRead: the bytes that the call returned, or the balance as one word.
func ChainContent(result []byte, block uint64, timestamp time.Time) Content {
	if len(result) == 0 {
		return Content{Err: fmt.Errorf("the call returned nothing at block %d: is a contract at that address?", block)}
	}
	return Content{Origin: fmt.Sprint("block ", block), words: result, dated: timestamp}
}

// A wordPlace says where the result of a call has a source's value.
type wordPlace struct {
	value, time int // indexes of words; time is -1 if the block's timestamp counts
	signed      bool
	raw         bool // the word is a text, in hexadecimal
}

func (w *wordPlace) find(result []byte) (f finding) {
	if last := max(w.value, w.time); len(result) < (last+1)*wordBytes {
		f.err = fmt.Errorf("the call returned %d bytes, which have no word %d; the first is word 0", len(result), last)
		return f
	}
	bytes := result[w.value*wordBytes:][:wordBytes]
	n := new(big.Int).SetBytes(bytes)
	switch negative := bytes[0] >= 0x80; {
	case w.raw:
		f.text = "0x" + hex.EncodeToString(bytes)
	case negative && w.signed:
		f.text = n.Sub(n, new(big.Int).Lsh(big.NewInt(1), 8*wordBytes)).String()
	case negative:
		f.err = errors.New("the word has its highest bit set: a negative number needs signed: true")
	default:
		f.text = n.String()
	}
	return f
}

// timestamp returns the word with the time, which find has checked to exist.
func (w *wordPlace) timestamp(result []byte) string {
	return new(big.Int).SetBytes(result[w.time*wordBytes:][:wordBytes]).String()
}

type evmEntry struct {
	ChainID                          word `yaml:"chain_id"`
	Lag, Interval, Balance, Decimals word
	Call                             *callEntry
}

type callEntry struct {
	To, Data, Function, Word, Signed word
	TimeWord                         word `yaml:"time_word"`
	Args                             []word
}

// chainRead reads a source's evm, and sets how the source finds and converts its value.
func (p *parser) chainRead(source *sourceEntry, s *Source, f *Feed) *ChainRead {
	e := source.EVM
	if !e.ChainID.given() || !e.Lag.given() || e.Balance.given() == (e.Call != nil) {
		p.fail(source.URL, "evm needs a chain_id, a lag that is longer than the chain takes to finalize a block, and "+
			"either a call or a balance")
	}
	id, err := strconv.ParseUint(e.ChainID.text, 10, 64)
	p.expect(err == nil && id > 0, e.ChainID, "chain_id", "a decimal number, such as 1 for Ethereum")
	r := &ChainRead{BlockRule: BlockRule{ChainID: id, Lag: p.duration(e.Lag, "lag", 0),
		Interval: p.duration(e.Interval, "interval", time.Second)}}
	p.expect(r.Interval%time.Second == 0, e.Interval, "interval", "whole seconds")
	p.expect(s.maxAge == 0 || s.maxAge > r.Lag, source.MaxAge, "max_age", "more than the lag, %v", r.Lag)
	s.word = &wordPlace{time: -1, raw: f.Aggregate == Majority}
	p.onlyIf(!s.word.raw, f, e.Decimals)
	s.shift = p.integer(e.Decimals, "decimals", 0, maxChainDecimals, etherDecimals)
	c := e.Call
	if c == nil {
		r.Address = p.account(e.Balance, "balance")
		return r
	}
	if !c.To.given() || c.Data.given() == c.Function.given() || c.Data.given() && len(c.Args) > 0 {
		p.fail(cmp.Or(c.To, source.URL), "a call needs to, and either data or a function with its args")
	}
	if !e.Decimals.given() && !s.word.raw {
		p.fail(source.URL, "evm needs the decimals of the number that the call returns, such as 8, 18 or 0")
	}
	if c.TimeWord.given() && s.maxAge == 0 {
		p.fail(c.TimeWord, "time_word has no effect without the source's max_age: add one, such as \"max_age: 2h\"")
	}
	p.onlyIf(!s.word.raw, f, c.Signed)
	s.word.value, s.word.signed = p.integer(c.Word, "word", 0, maxWord, 0), p.flag(c.Signed, "signed")
	s.word.time = p.integer(c.TimeWord, "time_word", 0, maxWord, -1)
	r.Address, r.Data = p.account(c.To, "to"), "0x"+hex.EncodeToString(p.callData(c))
	return r
}

func (p *parser) account(w word, key string) (a evm.Address) {
	err := a.UnmarshalText([]byte(w.text))
	p.expect(err == nil, w, key, "an address (%v)", err)
	return a
}
