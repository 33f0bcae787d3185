package e2e

import (
	"encoding/json"
	"math/big"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"testing"
	"time"

	"althing/internal/freeport"
	"althing/oracle/evm"
	"althing/server/ethrpc"
	"althing/server/oraclerelay"
)

const evmPackages = "testdata/evm/node_modules"

// A devChain is an anvil node on loopback.
type devChain struct {
	*ethrpc.Client
	t     *testing.T
	url   string
	id    uint64
	payer ethrpc.Account // not the first account, which the commands use by default
}

// newDevChain starts anvil's binary, and not npm's wrapper, which would leave it running when it is killed.
func newDevChain(t *testing.T, flags ...string) *devChain {
	t.Helper()
	anvil := filepath.Join(evmPackages, "@foundry-rs", "anvil-"+runtime.GOOS+"-"+runtime.GOARCH, "bin", "anvil")
	needs(t, anvil)
	port := strconv.Itoa(freeport.Block(t, 1))
	run(t, anvil, append([]string{"--quiet", "--host", "127.0.0.1", "--port", port}, flags...)...)
	c := &devChain{t: t, url: "http://127.0.0.1:" + port}
	var err error
	c.Client, err = ethrpc.New(c.url, time.Minute)
	c.check(err)
	c.until("anvil answers", func() bool { c.id, err = c.ChainID(t.Context()); return err == nil })
	accounts, err := c.Unlocked(t.Context())
	c.check(err)
	c.payer = accounts[1]
	return c
}

func (c *devChain) check(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *devChain) until(what string, condition func() bool) {
	c.t.Helper()
	for deadline := time.Now().Add(time.Minute); !condition(); time.Sleep(50 * time.Millisecond) {
		if time.Now().After(deadline) {
			c.t.Fatalf("timed out waiting until %s", what)
		}
	}
}

func (c *devChain) do(method string, params ...any) {
	c.t.Helper()
	c.check(c.Do(c.t.Context(), nil, method, params...))
}

// transact mines a transaction that must succeed.
func (c *devChain) transact(to *evm.Address, data []byte) *ethrpc.Receipt {
	c.t.Helper()
	ctx := c.t.Context()
	tx, err := c.Complete(ctx, c.payer.Address, ethrpc.Transaction{ChainID: c.id, To: to, Data: data}, 1e12)
	c.check(oraclerelay.Explain(err))
	hash, err := c.Send(ctx, c.payer, tx)
	c.check(err)
	var receipt *ethrpc.Receipt
	c.until("it is mined", func() bool { receipt, _ = c.Receipt(ctx, hash); return receipt != nil })
	if receipt.Status != 1 {
		c.t.Fatalf("transaction %v has reverted", hash)
	}
	return receipt
}

func (c *devChain) create(code []byte) evm.Address {
	c.t.Helper()
	return evm.Address(c.transact(nil, code).ContractAddress)
}

func viewOf[T any](c *devChain, contract evm.Address, call []byte, decode func([]byte) (T, error)) T {
	c.t.Helper()
	result, err := oraclerelay.View(c.t.Context(), c.Client, contract, call, ethrpc.Latest, decode)
	c.check(err)
	return result
}

func numberWord(n int64) []byte { return big.NewInt(n).FillBytes(make([]byte, 32)) }

func addressWord(a evm.Address) []byte { return append(make([]byte, 12), a[:]...) }

// aave deploys Aave's unmodified AaveOracle with one asset, and returns a function that asks it for the price.
func (c *devChain) aave(source evm.Address) (price func() uint64) {
	c.t.Helper()
	text, err := os.ReadFile(evmPackages + "/@aave/core-v3/artifacts/contracts/misc/AaveOracle.sol/AaveOracle.json")
	c.check(err)
	var artifact struct{ Bytecode ethrpc.Bytes }
	c.check(json.Unmarshal(text, &artifact))
	none, asset := numberWord(0), addressWord(evm.Address{0xa5})
	// The arguments are: provider, assets, sources, fallbackOracle, baseCurrency (0 is USD), baseCurrencyUnit.
	contract := c.create(slices.Concat(artifact.Bytecode, none, numberWord(6*32), numberWord(8*32), none, none,
		numberWord(1e8), numberWord(1), asset, numberWord(1), addressWord(source)))
	return func() uint64 {
		return viewOf(c, contract, append(evm.Selector("getAssetPrice(address)"), asset...), evm.DecodeUint)
	}
}
