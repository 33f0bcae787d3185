// Package bftstream is what a proxy and a member say to each other over one long stream. The proxy signs many
// commands together, as a kv.Batch, and has one member submit it. Every member tells the proxy what came
// of it, when it has applied it, and the proxy believes what enough of them tell alike.
//
// # Messages
//
//	message    from    says
//	Ready      member  it listens for what the proxy's client signs
//	Submit     proxy   have this signed command decided, or say what came of it
//	Ask        proxy   what came of the command with that number, if it is known
//	Results    member  the result of each command of a batch, or their digest if they are long
//	Refusal    member  the batch was not submitted: not now, or never by this member
//
// A message is the value of a google.protobuf.BytesValue, so that any gRPC library carries it. The stream opens
// with the client's public key and a Proof, as metadata. Long results are fetched by a call of their own, Fetch.
package bftstream
