package evm

import (
	"bytes"
	"encoding/json"
	"flag"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"testing"
)

var (
	solc   = flag.String("solc", "", "the solcjs program, with which TestCompiledContract runs")
	update = flag.Bool("update", false, "write the compiled contract")
)

const sourceFile = "contract/AlthingOracle.sol"

func source(t *testing.T) string {
	b, err := os.ReadFile(sourceFile)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// compile returns the creation code. It is for the Paris fork, which all common chains support, and has no metadata, so
// comments do not change it.
func compile(t *testing.T) string {
	type object = map[string]any
	input, _ := json.Marshal(object{"language": "Solidity", "sources": object{"oracle": object{"content": source(t)}},
		"settings": object{"evmVersion": "paris", "viaIR": true, "optimizer": object{"enabled": true, "runs": 10_000},
			"metadata":        object{"appendCBOR": false},
			"outputSelection": object{"*": object{"*": []string{"evm.bytecode.object"}}}}})
	command := exec.CommandContext(t.Context(), *solc, "--standard-json")
	command.Stdin = bytes.NewReader(input)
	out, err := command.Output()
	var output struct {
		Errors    []struct{ FormattedMessage string }
		Contracts map[string]map[string]struct {
			EVM struct{ Bytecode struct{ Object string } }
		}
	}
	if err == nil { // solcjs prints a notice first.
		err = json.Unmarshal(out[max(0, bytes.IndexByte(out, '{')):], &output)
	}
	if err != nil || len(output.Errors) > 0 {
		t.Fatal(err, output.Errors)
	}
	return output.Contracts["oracle"]["AlthingOracle"].EVM.Bytecode.Object + "\n"
}

func TestCompiledContract(t *testing.T) {
	if *solc == "" {
		t.Skip("make programs runs it")
	}
	code := compile(t)
	if *update {
		if err := os.WriteFile("contract/AlthingOracle.bin", []byte(code), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if code != compiled {
		t.Errorf("the embedded contract is not that of %s: run make contract", sourceFile)
	}
}

func TestAllErrorsHaveNames(t *testing.T) {
	var declared []string
	for _, match := range regexp.MustCompile(`(?m)^ +error (\w+)\(\);`).FindAllStringSubmatch(source(t), -1) {
		declared = append(declared, ErrorName(Selector(match[1]+"()")))
	}
	if slices.Sort(declared); !slices.Equal(declared, slices.Sorted(slices.Values(errorNames))) {
		t.Errorf("the contract has the errors %q", declared)
	}
}
