package lint

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"
)

// The binary speaks JSON-RPC itself, because an Ethereum node is a very large dependency. The file go.mod lists every
// module that the binary links, including indirect ones.
func TestNoEthereumNode(t *testing.T) {
	text, err := os.ReadFile(filepath.Join(root, "go.mod"))
	if err != nil {
		t.Fatal(err)
	}
	if module := regexp.MustCompile(`\S*(go-ethereum|erigon|op-geth)\S*`).Find(text); module != nil {
		t.Errorf("go.mod requires %s: use server/ethrpc and oracle/evm instead", module)
	}
}
