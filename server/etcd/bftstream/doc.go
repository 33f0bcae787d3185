// Package bftstream is the protocol between a proxy and a member of a Byzantine fault-tolerant cluster, over one
// long-lived stream. The proxy signs many commands as one kv.Batch, and asks one member to submit it. Every member
// sends the results when it has applied the batch, and the proxy accepts those that enough members agree on.
//
// # Messages
//
//	message    from    meaning
//	Ready      member  it will report the results of what the proxy's client signs
//	Submit     proxy   commit this signed command, or send its result
//	Ask        proxy   send the result of the command with that number, if it is known
//	Results    member  the result of each command of a batch, or their digest if they are large
//	Refusal    member  the batch was not submitted: not now, or never by this member
//
// A message is the value of a google.protobuf.BytesValue, so that any gRPC library carries it. The stream opens
// with the client's public key and a Proof, as metadata. Large results are fetched by a separate call, Fetch.
package bftstream
