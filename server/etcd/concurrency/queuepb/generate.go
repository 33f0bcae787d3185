//go:build ignore

// This program generates the package. It needs protoc (Debian: protobuf-compiler).
package main

import (
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"go.etcd.io/etcd/api/v3/authpb"
	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/versionpb"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/descriptorpb"
)

const (
	root = "../../../.." // of the module
	here = "server/etcd/concurrency/queuepb"
)

func main() {
	dir, err := os.MkdirTemp("", "queuepb")
	check(err)
	defer os.RemoveAll(dir)

	// The files that ours import are in the program already: protoc needs no copy of them.
	imported := new(descriptorpb.FileDescriptorSet)
	appendFile(imported, map[string]bool{}, "etcd/api/etcdserverpb/rpc.proto")
	b, err := proto.Marshal(imported)
	check(err)
	set := filepath.Join(dir, "imported")
	check(os.WriteFile(set, b, 0o600))

	args := []string{"--descriptor_set_in=" + set, "--proto_path=" + root}
	for _, name := range []string{"go", "go-grpc", "grpc-gateway"} {
		plugin := "protoc-gen-" + name
		path, err := exec.Command("go", "tool", "-modfile="+root+"/tools/go.mod", "-n", plugin).Output()
		check(err)
		args = append(args, "--plugin="+plugin+"="+strings.TrimSpace(string(path)),
			"--"+name+"_out="+root, "--"+name+"_opt=module=althing")
	}
	args = append(args, "--grpc-gateway_opt=grpc_api_configuration=gateway.yaml",
		here+"/lock.proto", here+"/election.proto")
	protoc := exec.Command("protoc", args...)
	protoc.Stderr = os.Stderr
	check(protoc.Run())
}

// etcd has its files under other names than those by which they import each other.
var etcd = map[string]protoreflect.FileDescriptor{
	"etcd/api/authpb/auth.proto":       authpb.File_auth_proto,
	"etcd/api/etcdserverpb/rpc.proto":  etcdserverpb.File_rpc_proto,
	"etcd/api/mvccpb/kv.proto":         mvccpb.File_kv_proto,
	"etcd/api/versionpb/version.proto": versionpb.File_version_proto,
}

// appendFile appends the file of that name after those that it imports.
func appendFile(to *descriptorpb.FileDescriptorSet, done map[string]bool, name string) {
	if done[name] {
		return
	}
	done[name] = true
	f := etcd[name]
	if f == nil {
		var err error
		f, err = protoregistry.GlobalFiles.FindFileByPath(name)
		check(err)
	}
	for i := range f.Imports().Len() {
		appendFile(to, done, f.Imports().Get(i).Path())
	}
	p := protodesc.ToFileDescriptorProto(f)
	p.Name = &name
	to.File = append(to.File, p)
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
