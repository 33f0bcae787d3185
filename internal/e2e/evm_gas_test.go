package e2e

import (
	"flag"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
	"time"

	"althing/oracle/evm"
	"althing/server/ethrpc"
)

var libocr = flag.String("libocr", "", "directory of Chainlink's Go module libocr; make bench-gas downloads it")

// TestOracleGas prints the figures of docs/operating/oracle-chains.md.
func TestOracleGas(t *testing.T) {
	if *libocr == "" {
		t.Skip("make bench-gas runs this measurement")
	}
	c := newTestContract(t)
	t.Logf("deployment: %d", c.transact(nil, evm.Deployment(1, c.operators.addresses(), time.Hour)).GasUsed)
	t.Logf("first update of a feed: %d", c.submit(c.update(2500e8, -10*time.Minute)))
	for i, feeds := range []int{1, 1000} {
		c.feeds = feeds
		u := c.update(2500e8, time.Duration(i-5)*time.Minute)
		pull := c.transact(&c.target.Address, u.Read()).GasUsed
		t.Logf("with %d feeds in the report: push %d, pull %d", feeds, c.submit(u), pull)
	}
	aggregator := c.ocr2Aggregator()
	for round := range int64(3) {
		t.Logf("OCR2Aggregator, update %d: %d", round+1, c.ocr2Transmit(aggregator, round+1))
	}
	if got := viewOf(c.devChain, aggregator, evm.LatestRoundData(), evm.DecodeRoundData); got.Value != 2500e8 {
		t.Errorf("OCR2Aggregator has %+v", got)
	}
}

func numberWords(numbers ...int64) (b []byte) {
	for _, n := range numbers {
		b = append(b, numberWord(n)...)
	}
	return b
}

// ocr2Aggregator deploys the bytecode of Chainlink's Go bindings, for four oracles with f = 1 and without billing.
func (c *testContract) ocr2Aggregator() evm.Address {
	source, err := os.ReadFile(filepath.Join(*libocr, "gethwrappers2/ocr2aggregator/ocr2aggregator.go"))
	c.check(err)
	match := regexp.MustCompile(`(?s)var OCR2AggregatorMetaData = .*?Bin: "(0x\w+)"`).FindSubmatch(source)
	if match == nil {
		c.t.Fatal("the bindings have no bytecode of OCR2Aggregator")
	}
	var code ethrpc.Bytes
	c.check(code.UnmarshalText(match[1]))
	// The arguments are: link, minAnswer, maxAnswer, two access controllers, decimals, description.
	receipt := c.transact(nil, append(code, numberWords(0, 1, 1e18, 0, 0, 8, 7*32, 0)...))
	c.t.Logf("OCR2Aggregator, deployment: %d", receipt.GasUsed)
	aggregator, signers := evm.Address(receipt.ContractAddress), numberWord(4)
	for _, a := range c.operators.addresses() {
		signers = append(signers, addressWord(a)...)
	}
	transmitters := slices.Concat(numberWord(4), addressWord(c.payer.Address), numberWords(1, 2, 3))
	onchain := slices.Concat(numberWord(49), []byte{1}, numberWord(1)[8:], numberWord(1e18)[8:], make([]byte, 15))
	c.transact(&aggregator, slices.Concat(evm.Selector("setConfig(address[],address[],uint8,bytes,uint64,bytes)"),
		numberWords(6*32, 11*32, 1, 16*32, 1, 19*32), signers, transmitters, onchain, numberWord(0)))
	return aggregator
}

// ocr2Transmit submits four observations with f+1 signatures, and returns the gas.
func (c *testContract) ocr2Transmit(aggregator evm.Address, round int64) uint64 {
	details, err := c.Call(c.t.Context(), aggregator, evm.Selector("latestConfigDetails()"), ethrpc.Latest)
	c.check(err)
	reportContext := slices.Concat(details[64:96], numberWords(round, 0))
	observers := evm.Hash{0, 1, 2, 3}
	report := slices.Concat(numberWord(time.Now().Unix()), observers[:],
		numberWords(4*32, 1e18, 4, 2498e8, 2499e8, 2500e8, 2501e8))
	sum := evm.Keccak(report)
	s := c.operators[:2].sign(evm.Keccak(sum[:], reportContext))
	vs := evm.Hash{s[0][64] - 27, s[1][64] - 27}
	return uint64(c.transact(&aggregator, slices.Concat(
		evm.Selector("transmit(bytes32[3],bytes,bytes32[],bytes32[],bytes32)"), reportContext,
		numberWords(7*32, 17*32, 20*32), vs[:], numberWord(int64(len(report))), report,
		numberWord(2), s[0][:32], s[1][:32], numberWord(2), s[0][32:64], s[1][32:64])).GasUsed)
}
