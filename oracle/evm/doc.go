// Package evm makes the reports of an oracle network readable on Ethereum and compatible chains. It computes what
// operators sign for a contract, and encodes the calls of that contract, whose source is contract/AlthingOracle.sol. It
// does no I/O.
//
// # What is signed
//
// An operator signs a report for a Target only after the network has agreed on it, so a round still has at most one.
// Signatures are secp256k1, with a low s, of an EIP-712 digest. H is Keccak-256, and each field takes 32 bytes.
//
//	domain     name "Althing oracle", version "1", and the chain ID and address of the target
//	message    Report(uint64 epoch,uint64 round,bytes32 root), or Rotation(uint64 epoch,address[] operators)
//	leaf       H(H(feed) ‖ int256 value ‖ uint8 decimals), for each number of the report, ascending by feed
//	root       of the leaves: a node is H(smaller child ‖ larger child), and one without a sibling moves up
//
// A contract needs signatures of ⌊(n+f)/2⌋+1 of its n operators, ascending by address.
package evm
