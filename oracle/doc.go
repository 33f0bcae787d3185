// Package oracle has the reports of an oracle network, and verifies them offline.
//
// The operators of a network observe feeds, such as prices, and agree in each round on one Report (package
// protocol/ocr). A Document is a report, or some of its values, in JSON. Whoever has the operators' public keys checks
// it with Network.Verify, and need not trust the one who delivered it.
//
// # What is signed
//
// Integers are big-endian, and H is SHA-256. str(s) is the length of s in two bytes, and then s.
//
//	network   H(str("althing oracle network") ‖ str(name) ‖ the public keys, ascending)
//	leaf      H(0x00 ‖ str(feed) ‖ str(value) ‖ str(unit)), for each value, ascending by feed
//	root      of the leaves, as in RFC 6962: a node is H(0x01 ‖ left ‖ right)
//	digest    H(str("report") ‖ round in 8 bytes ‖ number of values in 8 bytes ‖ root)
//	message   "althing oracle" ‖ 0x00 ‖ network ‖ digest
//
// A report needs Ed25519 signatures of the message by ⌊(n+f)/2⌋+1 of the n operators, where f = ⌊(n-1)/3⌋.
//
// # Parts
//
// The packages below this one can be used without a network; docs/libraries/oracle-parts.md lists them.
package oracle
