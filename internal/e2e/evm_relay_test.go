package e2e

import (
	"encoding/hex"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"althing/internal/freeport"
	"althing/oracle"
	"althing/oracle/evm"
	"althing/oracle/feeds"
	"althing/server/ethrpc"
)

// An evmNetwork is althing oracle up in a directory of its own, beside a chain.
type evmNetwork struct {
	*devChain
	dir string
	up  *program
}

const upConfig = "oracle-data/feeds.yaml"

func newEVMNetwork(t *testing.T, anvilFlags ...string) *evmNetwork {
	return &evmNetwork{devChain: newDevChain(t, anvilFlags...), dir: t.TempDir()}
}

// shell returns the arguments of env that run althing in the directory, with the chain as its default node.
func (n *evmNetwork) shell(args ...string) []string {
	path, err := binary()
	n.check(err)
	return append([]string{"-C", n.dir, "-u", "ALTHING_ORACLE_KEY", "-u", "ALTHING_ORACLE_CONFIG",
		"ALTHING_ORACLE_RPC=" + n.url, path}, args...)
}

func (n *evmNetwork) start(args ...string) *program { return run(n.t, "env", n.shell(args...)...) }

func (n *evmNetwork) run(args ...string) string {
	n.t.Helper()
	out, err := exec.Command("env", n.shell(args...)...).CombinedOutput()
	if err != nil {
		n.t.Fatalf("althing %s: %v\n%s", strings.Join(args, " "), err, out)
	}
	return string(out)
}

func (n *evmNetwork) refuses(want string, args ...string) {
	n.t.Helper()
	out, err := exec.Command("env", append(n.shell("oracle"), args...)...).CombinedOutput()
	if err == nil || !strings.Contains(string(out), want) {
		n.t.Errorf("althing oracle %s: %v\n%s\nwant an error with %q", strings.Join(args, " "), err, out, want)
	}
}

func (n *evmNetwork) startUp(args ...string) {
	n.up = n.start(append(args, "--port", strconv.Itoa(freeport.Block(n.t, 9)))...)
	n.up.await("The network runs")
}

func (n *evmNetwork) read(name string) string {
	text, err := os.ReadFile(filepath.Join(n.dir, name))
	n.check(err)
	return string(text)
}

func (n *evmNetwork) write(name, text string) {
	name = filepath.Join(n.dir, name)
	n.check(os.MkdirAll(filepath.Dir(name), 0o700))
	n.check(os.WriteFile(name, []byte(text), 0o600))
}

func (n *evmNetwork) contract() evm.Address {
	c, err := feeds.Parse([]byte(n.read(upConfig)))
	n.check(err)
	return c.Targets[0].Address
}

func (n *evmNetwork) stored(feed string, decimals uint8) evm.Reading {
	return viewOf(n.devChain, n.contract(), evm.Latest(feed, decimals), evm.DecodeLatest)
}

// advances waits for a later round of ETH/USD in the contract.
func (n *evmNetwork) advances(what string) {
	n.t.Helper()
	before := n.stored("ETH/USD", 2).Round
	n.until("the feed advances "+what, func() bool { return n.stored("ETH/USD", 2).Round > before })
}

// deployed starts a network that reports ETH/USD in each round, and deploys its contract.
func (n *evmNetwork) deployed(deployFlags ...string) {
	n.startUp("oracle", "up")
	n.write(upConfig, strings.Replace(n.read(upConfig), "heartbeat: 10s", "heartbeat: 1s", 1))
	n.run(append([]string{"oracle", "deploy"}, deployFlags...)...)
}

// account writes the key of a new account, and returns the flag that names it.
func (n *evmNetwork) account(number int) (flag string, address evm.Address) {
	name := fmt.Sprintf("payer%d.key", number)
	n.write(name, fmt.Sprintf("0x%064x\n", number))
	return "--key-file=" + name, newSignerSet(n.t, number, 1)[0].Address()
}

func (n *evmNetwork) fund(a evm.Address) { n.do("anvil_setBalance", a, ethrpc.Quantity(1e19)) }

func (n *evmNetwork) relay(flags ...string) *program {
	return n.start(append([]string{"oracle", "relay", "ETH/USD", "--poll=100ms"}, flags...)...)
}

func (n *evmNetwork) nonce(a evm.Address, at ethrpc.Tag) uint64 {
	nonce, err := n.Nonce(n.t.Context(), a, at)
	n.check(err)
	return nonce
}

type calledFeed struct {
	Contract evm.Address
	Value    string
	Payload  ethrpc.Bytes
}

func (n *evmNetwork) call(args ...string) (c calledFeed) {
	n.check(json.Unmarshal([]byte(n.run(append([]string{"oracle", "call", "-ojson"}, args...)...)), &c))
	return c
}

// The test runs the five commands of the manual, on free ports. One operator and one source are Byzantine.
func TestProgramOracleQuickStartAndAave(t *testing.T) {
	t.Parallel()
	n := newEVMNetwork(t)
	manual, err := os.ReadFile("../../docs/operating/oracle-chains.md")
	n.check(err)
	lines := strings.Split(strings.TrimSpace(strings.Split(string(manual), "```")[1]), "\n")
	if len(lines) != 5 || lines[0] != "althing oracle up --liars 1" || lines[1] != "npx @foundry-rs/anvil" {
		t.Fatalf("the quick start is %q", lines)
	}
	n.startUp(strings.Fields(lines[0])[1:]...)
	n.refuses("althing oracle deploy", "call", "BTC/USD")
	n.run(strings.Fields(lines[2])[1:]...)
	n.refuses("run althing oracle relay", "call", "BTC/USD")
	n.run(strings.Fields(lines[3])[1:]...)
	out := n.run(strings.Fields(lines[4])[1:]...)
	n.refuses("--target: chain-31337", "relay", "--target=other")
	n.refuses("with a number", "relay", "market/state", "--once", "--poll=1ms")
	n.refuses("not a key", "relay", "--key-file="+strings.Repeat("1", 64))
	n.refuses("--max-fee", "deploy", "--max-fee=0")
	n.refuses("no other target has", "deploy", "--name=chain-31337")
	called, stored := n.call("BTC/USD"), n.stored("BTC/USD", 8)
	if !strings.Contains(out, called.Contract.String()) || !strings.Contains(out, called.Value) {
		t.Errorf("the last command printed\n%s\nwant %+v", out, called)
	}
	var history []oracle.Document
	n.check(json.Unmarshal([]byte(n.run("oracle", "get", "BTC/USD", "--history=100", "-ojson")), &history))
	i := slices.IndexFunc(history, func(d oracle.Document) bool { return d.Round == stored.Round })
	if i < 0 {
		t.Fatalf("the network has no report of round %d", stored.Round)
	}
	// Honest sources stay within 2.1% of 60,000, and the Byzantine one is 50% above them.
	agreed, _ := oracle.Number(history[i].Values[0].Value)
	if price := n.aave(called.Contract)(); price != uint64(agreed.Units) || price < 58700e8 || price > 61300e8 {
		t.Errorf("Aave's price is %d, and the network agreed on %v", price, agreed)
	}
	// A payload is the update as a parameter of its own, so it is also the argument of submit.
	var pulled calledFeed
	n.until("there is a newer report", func() bool {
		pulled = n.call("ETH/USD", "--pull")
		return pulled.Value != n.call("ETH/USD").Value
	})
	n.transact(&pulled.Contract, append(new(evm.Update).Submit()[:4], pulled.Payload...))
	if got := n.call("ETH/USD").Value; got != pulled.Value {
		t.Errorf("the payload has stored %s, want %s", got, pulled.Value)
	}
}

func TestProgramOracleRelayFaults(t *testing.T) {
	t.Parallel()
	n := newEVMNetwork(t)
	n.deployed()
	key, address := n.account(1)
	relay := n.relay(key, "--bump-after=300ms")
	relay.await("send ether to " + address.String())
	n.fund(address)
	n.advances("with funds")

	var snapshot string
	n.check(n.Do(t.Context(), &snapshot, "evm_snapshot"))
	n.advances("before the reorganization")
	n.advances("so far that the relay has seen it")
	n.do("evm_revert", snapshot)
	relay.await("a reorganization removed an update")
	n.advances("after the reorganization")

	// The base fee jumps from less than 1 gwei to 50, and no block is mined until the relay has offered that.
	n.do("evm_setAutomine", false)
	pending := func() bool { return n.nonce(address, ethrpc.Pending) > n.nonce(address, ethrpc.Latest) }
	n.until("a transaction is pending", pending)
	before := n.stored("ETH/USD", 2).Round
	n.until("the stuck transaction is replaced", func() bool {
		n.do("anvil_setNextBlockBaseFeePerGas", ethrpc.Quantity(50e9))
		n.do("evm_mine")
		return n.stored("ETH/USD", 2).Round > before
	})
	relay.await("replaced a transaction")

	n.until("a transaction is pending", pending)
	relay.kill()
	n.do("anvil_setNextBlockBaseFeePerGas", ethrpc.Quantity(1e9))
	relay = n.relay(key, "--bump-after=300ms", "--max-fee=5000")
	relay.await("the account has a pending transaction")
	relay.await("replaced a transaction")
	n.do("anvil_dropAllTransactions")
	n.do("evm_setAutomine", true)
	n.advances("after a restart and a dropped transaction")
}

// The chain has no base fee, so the transactions are legacy ones.
func TestProgramOracleTwoRelays(t *testing.T) {
	t.Parallel()
	n := newEVMNetwork(t, "--hardfork", "berlin")
	keyA, a := n.account(1)
	keyB, b := n.account(2)
	n.fund(a)
	n.fund(b)
	n.deployed(keyA)
	relays := map[evm.Address]*program{a: n.relay(keyA, "--takeover=3s"), b: n.relay(keyB, "--takeover=3s")}
	for range 6 {
		n.advances("with two relays")
	}
	feed := n.call("ETH/USD").Contract
	paid := n.nonce(a, ethrpc.Latest) - 1 + n.nonce(b, ethrpc.Latest)
	if updates := viewOf(n.devChain, feed, evm.LatestRoundData(), evm.DecodeRoundData).Round; paid > updates+2 {
		t.Errorf("%d transactions for %d updates", paid, updates)
	}
	if n.nonce(a, ethrpc.Latest)-1 < n.nonce(b, ethrpc.Latest) {
		a, b = b, a
	}
	relays[a].kill()
	before := n.nonce(b, ethrpc.Latest)
	n.until("the other relay takes over", func() bool { return n.nonce(b, ethrpc.Latest) > before })
	n.advances("with one relay")
}

// One operator is replaced. The running relay has only the first configuration.
func TestProgramOracleRelayRotation(t *testing.T) {
	t.Parallel()
	n := newEVMNetwork(t)
	n.deployed()
	first := n.read(upConfig)
	n.write("relay/feeds.yaml", first)
	n.relay("--config=relay/feeds.yaml")
	n.advances("in the first epoch")

	key := strings.TrimSpace(n.run("keys", "new", "o5/signing.key"))
	line := strings.TrimSpace(n.run("oracle", "address", "--data-dir=o5"))
	next := "epoch: 2\n" + regexp.MustCompile(`o4\s+key: \S+\s+evm: \S+`).ReplaceAllLiteralString(first,
		fmt.Sprintf("o5\n    key: %q\n    %s", key, line))
	n.write("next/feeds.yaml", next)
	proposal := n.run("oracle", "rotate", "next/feeds.yaml", "--data-dir=oracle-data/o1")
	digest := "--digest=" + regexp.MustCompile(`--digest[ =](\w+)`).FindStringSubmatch(proposal)[1]
	for _, name := range []string{"o1", "o2", "o3"} {
		n.run("oracle", "rotate", "next/feeds.yaml", digest, "--data-dir=oracle-data/"+name)
	}
	n.up.stop()
	n.write(upConfig, next) // The new operator takes the directory and the ports of the one that it replaces.
	n.write("oracle-data/rotations.json", n.read("next/rotations.json"))
	n.write("oracle-data/o4/signing.key", n.read("o5/signing.key"))
	n.start("oracle", "up")
	n.until("the contract is in epoch 2", func() bool {
		return viewOf(n.devChain, n.contract(), evm.Epoch(), evm.DecodeUint) == 2
	})
	n.advances("in the second epoch")
	n.write("stale/feeds.yaml", first)
	if out := n.run("oracle", "deploy", "--config=stale/feeds.yaml"); !strings.Contains(out, "operators of epoch 2") {
		t.Errorf("a deployment with the first file goes to the retired operators:\n%s", out)
	}
}

// registerCode creates a contract that stores 32 bytes of call data, and otherwise returns what it has stored.
const registerCode = "601a80600b6000396000f3" + "36602014601257" + "60005460005260206000f3" + "5b60003560005500"

func TestProgramOracleCrossChain(t *testing.T) {
	t.Parallel()
	origin := newDevChain(t, "--chain-id", "1001", "--block-time", "1", "--slots-in-an-epoch", "1")
	n := newEVMNetwork(t)
	n.startUp("oracle", "up", "--liars=1")
	code, err := hex.DecodeString(registerCode)
	n.check(err)
	register := origin.create(code)
	origin.transact(&register, numberWord(1234_56789012))
	n.write(upConfig, strings.Replace(n.read(upConfig), "\nfeeds:\n", fmt.Sprintf(`
feeds:
  - name: register
    sources:
      - url: %s
        evm: {chain_id: 1001, lag: 5s, decimals: 8, call: {to: "%v", function: "get()"}}
`, origin.url, register), 1))
	n.run("oracle", "deploy")
	n.start("oracle", "relay", "register", "--poll=100ms")
	n.until("the value arrives", func() bool { return n.stored("register", 8).Value == 1234_56789012 })
	price := n.aave(n.call("register").Contract)
	origin.transact(&register, numberWord(42))
	n.until("a contract reads the next value", func() bool { return price() == 42 })
}
