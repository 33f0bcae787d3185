// Package queuepb has the messages of etcd's services v3lockpb.Lock and v3electionpb.Election, their servers
// and clients, and their handlers of JSON: protoc generated all of it from the .proto files here.
package queuepb

//go:generate go run generate.go
