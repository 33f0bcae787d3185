package evm

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
)

// This file has the part of Solidity's ABI that the contract needs.

const wordBytes = len(Hash{})

func uintWord(n uint64) (w Hash) {
	binary.BigEndian.PutUint64(w[wordBytes-8:], n)
	return w
}

func intWord(n int64) Hash {
	w := uintWord(uint64(n))
	for i := 0; n < 0 && i < wordBytes-8; i++ {
		w[i] = 0xff
	}
	return w
}

func addressWord(a Address) (w Hash) {
	copy(w[wordBytes-len(a):], a[:])
	return w
}

func hashText(s string) Hash       { return Keccak([]byte(s)) }
func hashWords(words ...Hash) Hash { return Keccak(appendWords(nil, words...)) }

func appendWords(b []byte, words ...Hash) []byte {
	for _, w := range words {
		b = append(b, w[:]...)
	}
	return b
}

// A field of a tuple is one word, or else encoded data that goes into the tuple's tail.
type field struct {
	word Hash
	tail []byte
}

func uintField(n uint64) field { return field{word: uintWord(n)} }

func bytesField(data []byte) field {
	b := append(appendWords(nil, uintWord(uint64(len(data)))), data...)
	return field{tail: append(b, make([]byte, -len(data)&(wordBytes-1))...)}
}

func arrayField(words []Hash) field {
	return field{tail: appendWords(appendWords(nil, uintWord(uint64(len(words)))), words...)}
}

func tuple(fields ...field) []byte {
	var head, tail []byte
	for _, f := range fields {
		if f.tail != nil {
			f.word = uintWord(uint64(len(fields)*wordBytes + len(tail)))
		}
		head, tail = appendWords(head, f.word), append(tail, f.tail...)
	}
	return append(head, tail...)
}

// Selector returns the four bytes that name a function or an error, such as "latestAnswer()".
func Selector(signature string) []byte {
	sum := hashText(signature)
	return slices.Clip(sum[:4])
}

func call(signature string, arguments ...field) []byte {
	return append(Selector(signature), tuple(arguments...)...)
}

// A result reads the words that a call has returned. After an error, all further words are zero.
type result struct {
	b   []byte
	err error
}

func (r *result) next() (w Hash) {
	if r.err == nil && len(r.b) < wordBytes {
		r.err = errors.New("the call has returned too little: there is no such contract at the address")
	}
	if r.err == nil {
		w, r.b = Hash(r.b), r.b[wordBytes:]
	}
	return w
}

// require notes an error unless a word has the expected form.
func (r *result) require(w, expected Hash) {
	if r.err == nil && w != expected {
		r.err = fmt.Errorf("the call has returned %#x, which is out of range", w[:])
	}
}

func (r *result) uint() uint64 {
	w := r.next()
	n := binary.BigEndian.Uint64(w[wordBytes-8:])
	r.require(w, uintWord(n))
	return n
}

func (r *result) int() int64 {
	w := r.next()
	n := int64(binary.BigEndian.Uint64(w[wordBytes-8:]))
	r.require(w, intWord(n))
	return n
}
